package promote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/account"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// optionalTimeout bounds a request to the source whose failure does not stop the command.
	optionalTimeout = 3 * time.Second
	// electionWait is how long a dry run waits for a partition that has no leader at the source.
	electionWait = 10 * time.Second
)

// plan brings the mirror's metadata and schemas up to date, as its loops do, and reviews the promotion while the source
// is still running.
func (p *promotion) plan(ctx context.Context) error {
	if err := p.checkCopying(nil); err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "copying settings, ACLs and quotas"})
	if err := p.retry(ctx, func() error { return retriable(p.Follower.Sync(ctx, p.Mirror)) }); err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "copying schemas"})
	if err := p.retry(ctx, func() error { return retriable(p.copySchemas(ctx, true)) }); err != nil {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "checking what would be left out"})
	began := time.Now()
	return p.retry(ctx, func() error {
		_, uncopied, err := p.addTopics(ctx)
		topics := p.selected(model.MirrorFollowing, model.MirrorHeld) // only a dry run leaves topics held
		if err := cmp.Or(err, p.checkCopying(topics)); err != nil {
			return err
		}
		s, err := p.readGroups(ctx, atSource(topics), nil)
		if err == nil { // after the groups, so that only an offset beyond the log's end is lowered
			s.ends, err = p.Positions(ctx, site.Partitions(atSource(topics)), site.End)
		}
		if p.request.DryRun && errors.Is(err, kerr.LeaderNotAvailable) && time.Since(began) > electionWait {
			return fmt.Errorf("%w Start its brokers at the source, or name the other topics with --topics", err)
		}
		if err != nil {
			return retriable(err)
		}
		s.lower()
		p.settings, _ = p.KeptSettings(ctx, site.Names(atSource(topics)))
		p.result.Warnings = p.splitTransactions(ctx, topics)
		p.inventory = follow.Inventory(ctx, p.Mirror, topics)
		if text := site.MissingRights(p.Meta()); text != "" {
			p.result.Warnings = append(p.result.Warnings, mirrorjob.Condition{Kind: "acl", Text: text})
		}
		p.hidesGroups = len(topics) > 0 && p.mayHideGroups(ctx)
		facts, err := p.facts(ctx, topics, s, uncopied)
		if err != nil {
			return err
		}
		return p.review(ctx, facts, s)
	})
}

// atSource returns the topics that the source has not deleted. A promotion asks it nothing about the others.
func atSource(topics []*meta.Topic) []*meta.Topic {
	return slices.DeleteFunc(slices.Clone(topics), (*meta.Topic).DeletedAtSource)
}

// listTopics lists in the result the topics of facts, and the requested ones that are promoted already.
func (p *promotion) listTopics(facts *account.Facts) {
	_, ends := facts.Bounds()
	topics := slices.Concat(facts.Topics, p.selected(model.MirrorPromoted))
	p.result.Topics = []mirrorjob.PromotedTopic{}
	for _, t := range slices.SortedFunc(slices.Values(topics), func(a, b *meta.Topic) int { return cmp.Compare(a.Name, b.Name) }) {
		listed := mirrorjob.PromotedTopic{Name: t.Name, Deleted: t.DeletedAtSource()}
		for l := range site.Logs(t) {
			end, planned := ends[l.Name]
			if !planned {
				end = l.End
			}
			listed.Ends = append(listed.Ends, end)
		}
		p.result.Topics = append(p.result.Topics, listed)
	}
}

// planRepetition is plan if the requested topics are all promoted. The source may have been shut down since, but if it
// has new topics, the mirror is not complete.
func (p *promotion) planRepetition(ctx context.Context) error {
	p.listTopics(new(account.Facts))
	var left loss.Account
	asking, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	source, err := p.DescribeOwn(asking)
	if err == nil { // nobody may have seen the first run's account
		left = follow.Inventory(ctx, p.Mirror, p.selected(model.MirrorPromoted)).AsNotices()
	}
	if len(p.request.Topics) > 0 {
		return p.requireConsent(left)
	}
	left = append(left, p.reversed...)
	if err != nil {
		p.result.Warnings = []mirrorjob.Condition{{Kind: loss.KindTopic, Text: "the source was not checked for new topics: " + err.Error()}}
		return p.requireConsent(left, follow.UnknownInventory())
	}
	for _, name := range slices.Sorted(maps.Keys(source.Topics)) {
		if p.Filter.Topic(source.Topics[name]) && p.neverCopied(name) {
			left.Add(loss.KindTopic, name, "it was never copied, and the mirror adds no topic once all of its topics are promoted: "+
				"copy or exclude it with chronik mirror update --topics or --exclude-topics").Uncounted()
		}
	}
	return p.requireConsent(left)
}

// neverCopied reports whether the mirror has never had a topic, and no other mirror of the same source has it.
func (p *promotion) neverCopied(name string) bool {
	image := p.Image()
	t := image.Topics.ByName(name)
	return !p.Meta().WasPromoted(name) && !slices.ContainsFunc(image.Mirrors.All(), func(m *meta.Mirror) bool {
		return t != nil && t.MirroredBy(m.Name) && (m.Name == p.Name || p.hasSameSource(m))
	})
}

func (p *promotion) hasSameSource(other *meta.Mirror) bool {
	return other.SourceID != "" && other.SourceID == p.Meta().SourceID
}

// addTopics creates the topics that the mirror lacks. It returns a description of the source from before that, and the
// reason for each requested topic that cannot be copied.
func (p *promotion) addTopics(ctx context.Context) (described *site.Description, uncopied map[string]string, _ error) {
	described, err := p.Describe(ctx) // before AddTopics, so that AddTopics sees every topic in this description
	if err != nil {
		return nil, nil, retriable(err)
	}
	skipped, err := p.Follower.AddTopics(ctx, p.Mirror)
	uncopied = map[string]string{}
	for _, one := range skipped {
		switch {
		case one.Kind != loss.KindTopic || !p.selects(one.Name):
		case !p.neverCopied(one.Name) && p.Image().Topics.ByName(one.Name) != nil:
		case kerr.IsRetriable(described.Topics[one.Name].Err) && !p.request.Accept.Covers(one): // it is being created
			err = fmt.Errorf("topic %s: %s", one.Name, one.Reason)
		default:
			uncopied[one.Name] = one.Reason
		}
	}
	return described, uncopied, retriable(err)
}

// copySchemas copies the source's schemas, and stores those that cannot be copied in p.schemasLeftOut.
func (p *promotion) copySchemas(ctx context.Context, reread bool) error {
	err := p.Schemas.Copy(ctx, p.Mirror, reread)
	if err != nil && !errors.Is(err, schemas.ErrIncomplete) {
		return err
	}
	image := p.Image()
	found := p.Schemas.Findings()
	copiedByOther := err == nil && found.Status == nil && slices.ContainsFunc(image.Mirrors.All(), func(m *meta.Mirror) bool {
		return m.Name != p.Name && p.hasSameSource(m) && schemas.ShouldFollow(image, m.Name)
	})
	p.schemasLeftOut, p.schemasErr = found.LeftOut, err
	switch {
	case copiedByOther:
		p.schemasLeftOut = nil
	case err != nil && len(found.LeftOut) == 0: // a later round has replaced the findings
		p.schemasLeftOut = []loss.Entry{{Kind: "schema", Name: "some", Reason: err.Error()}}
	}
	p.schemasLeftOut = slices.Concat(p.schemasLeftOut, schemas.Unreversed(ctx, p.Mirror))
	return nil
}

// facts describes the topics of a snapshot. Each copy will end where the source's log does.
func (p *promotion) facts(ctx context.Context, topics []*meta.Topic, s *snapshot, uncopied map[string]string) (*account.Facts, error) {
	states := p.Leaders.Report(ctx, p.Name) // first, since a copy's start follows the source's
	starts, err := p.Offsets(ctx, site.Partitions(atSource(topics)), site.Start)
	facts := &account.Facts{Topics: topics, Settings: p.settings, Uncopied: uncopied, Named: len(p.request.Topics) > 0}
	for log := range site.Logs(topics...) {
		l := account.Log{Log: log, Copy: states[log.ID], SourceStart: starts[log.Name], Deleted: log.Topic.DeletedAtSource()}
		if !l.Deleted {
			l.Copy.End = s.ends[l.Name].Offset
		}
		l.Keep, l.SourceEnd = l.Copy.End, loss.Exactly(l.Copy.End)
		facts.Logs = append(facts.Logs, l)
	}
	return facts, retriable(err)
}

// review adds the groups of a lowered snapshot to the facts, and stores the account in the result. It fails unless the operator
// accepts all exceptions.
func (p *promotion) review(ctx context.Context, facts *account.Facts, s *snapshot) (err error) {
	if facts.Local, err = p.Local(ctx); err != nil {
		return retriable(err)
	}
	r, mirror := &p.result, p.Meta()
	facts.Ran, facts.Unknown = p.consumedAtSource(ctx, s), p.unknownGroups(s)
	r.ActiveGroups = groupsOf(facts.Ran)
	for key, position := range s.positions {
		facts.Ran[key] = facts.Ran[key] || site.RanAtSource(mirror, key, position)
	}
	facts.Wanted, facts.Moved = site.Commits{Offsets: s.groups.Offsets, ShareStarts: s.groups.ShareStarts}, s.groups.Moved
	facts.Missing = func(key site.GroupTopic) bool {
		_, exists := s.positions[key]
		return !exists && s.groups.Failed[key.Group] == nil
	}
	var revoked loss.Account
	if len(p.request.Groups) == 0 {
		revoked = site.RevokedRights(mirror)
		p.listTopics(facts)
	}
	compared, kept := account.Of(ctx, p.Mirror, facts)
	err = p.requireConsent(p.reversed, revoked, compared, p.schemasLeftOut, p.inventory)
	r.LeftOutGroups, r.KeptGroups = map[string]string{}, nil
	for _, e := range r.Exceptions {
		if e.Kind == loss.KindGroup && e.Name != "all" {
			r.LeftOutGroups[e.Name] = e.Reason
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(kept), site.GroupTopic.Compare) {
		r.KeptGroups = append(r.KeptGroups, loss.Entry{Kind: loss.KindGroup, Name: key.Group,
			Reason: fmt.Sprintf("it has moved here before, and keeps its offsets in %s, which are ahead of the source's", key.Topic)})
	}
	copied := site.SumsOf(s.groups.Offsets, s.groups.ShareStarts)
	maps.DeleteFunc(copied, func(key site.GroupTopic, _ int64) bool {
		return facts.Local.HasMoved(key) || r.LeftOutGroups[key.Group] != ""
	})
	r.Groups = groupsOf(copied)
	return err
}

// unknownGroups returns the reason for each group whose offsets a snapshot lacks.
func (p *promotion) unknownGroups(s *snapshot) map[string]string {
	reasons := map[string]string{}
	for id, err := range s.groups.Refused {
		reasons[id] = "cannot fetch its offsets from the source: " + err.Error()
	}
	if s.unlisted != nil {
		reasons["all"] = s.unlisted.Error()
	} else if p.hidesGroups && len(s.listed) == 0 {
		reasons["all"] = "the source lists no group to the mirror's login: grant it DESCRIBE on the groups, " +
			"or run chronik mirror update --exclude-groups '.*'"
	}
	return reasons
}

// groupsOf returns the distinct groups of a map's keys, sorted. The result is not nil.
func groupsOf[V any](keys map[site.GroupTopic]V) []string {
	ids := []string{}
	for key := range keys {
		ids = append(ids, key.Group)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// requireConsent stores an account in the result. It fails unless the operator accepts the exceptions, or asks only for the plan.
// If the operator has to be asked first, it turns the promotion into a dry run.
func (p *promotion) requireConsent(parts ...loss.Account) error {
	a := loss.Join(parts...)
	p.result.Account, p.result.Exceptions = a, a.Exceptions()
	if p.request.DryRun {
		return nil
	}
	err := p.request.Accept.Require(a)
	if err != nil && p.schemasErr != nil && p.request.Accept.Require(p.schemasLeftOut) != nil {
		return fmt.Errorf("%w; %w", p.schemasErr, err) // it has the remedy
	}
	p.request.DryRun = err == nil && p.request.Ask && a.NeedsQuestion()
	p.request.Ask = false // only the plan asks, since nothing has changed until then
	return err
}

// whyReversed returns why a reversal keeps a promotion from making this cluster a topic's only owner, or "".
func whyReversed(mirror *meta.Mirror, t *meta.Topic) string {
	switch mirror.StateOf(t) {
	case meta.StateReturned:
		return "it has gone back to the source, and is closed here; to move it again, delete it here, and the mirror copies it anew"
	case meta.StateClosed, meta.StateReversing:
		return fmt.Sprintf("its reversal is unfinished; finish it with %s, or add --reopen to give it up",
			printable.Command("chronik mirror reverse %s --topics %s", mirror.Name, t.Name))
	case meta.StateTakenBack:
		return "it has been reversed, and the old side has promoted it since; to move it again, run chronik mirror reverse there"
	case meta.StateReversed:
		return fmt.Sprintf("it has been reversed; %s on the old side shows which cluster owns it", printable.Command("chronik mirror status %s", mirror.Name))
	default:
		return ""
	}
}

// findReversed sets p.reversed for the selected topics that the promotion leaves out because of a reversal. A topic that the
// old side's mirror has taken over gets only a warning: it is writable here, unless the operator has promoted it there.
func (p *promotion) findReversed() (warnings []mirrorjob.Condition) {
	mirror := p.Meta()
	for _, t := range p.Selected(p.request.Topics, model.MirrorPromoted, model.MirrorClosed) {
		if reason := whyReversed(mirror, t); mirror.StateOf(t).In(meta.StateReversed, meta.StateTakenBack) {
			warnings = append(warnings, mirrorjob.Condition{Kind: loss.KindTopic, Text: "topic " + t.Name + " stays as it is: " + reason})
		} else if reason != "" {
			p.reversed.Add(loss.KindTopic, t.Name, "%s", reason)
		}
	}
	return warnings
}
