package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/account"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/acl"
)

// account sets p.account. It reads this cluster's groups, and returns the offsets that have to be written once the topics are held.
func (j *job) account(ctx context.Context, p *plan) (_ site.Commits, err error) {
	facts := j.facts(p)
	reading, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	if facts.Local, err = j.Local(reading); err != nil {
		return site.Commits{}, err
	}
	stored := site.Commits{Phase: model.MirrorHeld, Offsets: facts.Local.Offsets, ShareStarts: facts.Local.ShareStarts}
	facts.Wanted, facts.Unknown, facts.Uncopied = rewind(stored, logsOf(p.topics...)), j.unknownGroups(p), j.uncopied(p)
	j.restartQueues(facts.Wanted.ShareStarts, logsOf(p.topics...))
	compared, _ := account.Of(ctx, j.Mirror, facts)
	p.account = loss.Join(p.exceptions, compared, j.unfollowed)
	changed := func(wanted, had site.GroupOffsets) site.GroupOffsets {
		return wanted.Map(func(at site.GroupPartition, want site.Committed) (site.Committed, bool) {
			is, exists := had[at.Group][at.TopicPartition]
			return want, (!exists || is != want) && !facts.Local.HasMoved(site.GroupTopic{Group: at.Group, Topic: at.Topic})
		})
	}
	stored.Offsets, stored.ShareStarts = changed(facts.Wanted.Offsets, stored.Offsets), changed(facts.Wanted.ShareStarts, stored.ShareStarts)
	return stored, nil
}

// facts describes the plan's logs. What the source has taken since the last contact is unknown.
func (j *job) facts(p *plan) *account.Facts {
	facts := &account.Facts{Topics: p.selected, Settings: j.settings, Rewinds: true, Named: len(j.request.Topics) > 0}
	details := map[string]topicDetail{}
	for _, t := range p.topics {
		if t.to != nil {
			details[t.Name] = t.detail()
		}
	}
	facts.Missing = func(key site.GroupTopic) bool {
		return details[key.Topic].Groups[key.Group].Missing != 0 || details[key.Topic].Queues[key.Group].Missing != 0
	}
	overdue := note.CheckpointOverdue.Of(j.Meta())
	for _, one := range logsOf(p.topics...) {
		l := account.Log{Log: one.log, Copy: p.states[one.log.ID], Keep: one.End, SourceStart: model.NoOffset, Deleted: one.Deleted}
		l.Copy.End = one.End + model.Offset(one.Truncated) // as it was before an interrupted run
		l.SourceEnd = loss.AtLeast(max(l.Copy.End, j.first[l.ID].SourceEnd))
		if one.restores() {
			l.SourceStart, _, _ = one.of.to.checkpoint.Bounds(l.Topic.ID, l.Partition)
		}
		switch {
		case !one.restores() && l.Unchecked(), strings.Contains(l.Notice, rules.UncheckableNotice):
			l.Doubt = "it may have keys that the source has deleted while the mirror was behind"
		case one.Deleted || one.of.KeepAll || l.Cause() == model.HaltRecreated:
		case one.Inconsistent != "":
			l.Doubt = "it keeps all records, which may not match the other partitions or the groups' offsets: " + one.Inconsistent
		case one.of.detail().HeldBack[l.Partition] != 0:
			l.Doubt = "it goes back further than the checkpoint, since its transactions touch a partition that was offline or behind"
		case overdue && one.Truncated > 0:
			l.Doubt = "it loses records that this cluster has had for long, since the checkpoint was not renewed; " + keepAllRemedy
		}
		facts.Logs = append(facts.Logs, l)
	}
	return facts
}

// topicExceptions names the topics and partitions that do not get the same state as the others.
func (j *job) topicExceptions(p *plan) (all loss.Account) {
	var last model.Timestamp
	for _, t := range p.topics {
		last = max(last, t.Checkpoint)
	}
	for _, t := range p.topics {
		switch {
		case t.Foreign:
			all.Add(loss.KindTopic, t.Name, "a reversal that has not ended holds it; run that command again if the other cluster still exists")
		case t.KeepAll:
		case t.Checkpoint < last:
			all.Add(loss.KindTopic, t.Name, "it goes back to an earlier checkpoint than the other topics, since a drill or an interrupted command has held it")
		case t.detail().Gaps:
			all.Add(loss.KindTopic, t.Name, "its newest offsets have gaps. Unless they are normal for the source, as for Redpanda, "+
				"compaction has made them, and keys may be missing or transactions split")
		}
		theirs := 0
		if t.to != nil {
			theirs = len(t.to.checkpoint.Topics[t.ID].Ends)
		}
		if !j.source[t.Name].Replaces(t.Topic) {
			theirs = max(theirs, j.source[t.Name].Partitions)
		}
		for n := len(t.entry.Partitions); n < theirs; n++ {
			all.Add(loss.KindPartition, fmt.Sprintf("%s-%d", t.Name, n), "the source has it, but the mirror has no copy of it").Uncounted()
		}
	}
	return all
}

// closedTopics names the topics that a failover of all topics leaves unwritable, because a reversal has closed them.
func (j *job) closedTopics() (all loss.Account) {
	for _, t := range j.selected(model.MirrorClosed) {
		all.Add(loss.KindTopic, t.Name, "chronik mirror reverse has closed it, so it takes no writes here, "+
			"and lacks what the source has taken since")
	}
	return all
}

// uncopied returns the reason for each of the source's topics that the mirror selects and has no copy of, as of its last contact.
func (j *job) uncopied(p *plan) map[string]string {
	mirror, reasons := j.Meta(), map[string]string{}
	for _, t := range p.topics {
		replaced := j.source[t.Name].Replaces(t.Topic) && j.Filter.Topic(j.source[t.Name])
		if t.HaltedBy(model.HaltRecreated) || replaced && !t.Foreign && !t.HaltedBy(model.HaltEmptied) {
			reasons[t.Name] = "the source has deleted it and created another of its name, of which the mirror has no copy"
		}
	}
	if len(j.request.Topics) > 0 {
		return reasons
	}
	names := note.Uncopied.Of(mirror)
	for name, theirs := range j.source {
		if j.Filter.Topic(theirs) {
			names = append(names, name)
		}
	}
	if p.newest != nil {
		known := slices.Concat(p.newest.Absent, slices.Collect(maps.Keys(p.newest.Topics)))
		names = append(names, slices.DeleteFunc(known, func(name string) bool { return slices.Contains(p.newest.Deleted, name) })...)
	}
	for _, name := range names {
		local := j.Image().Topics.ByName(name)
		copied := local != nil && (local.MirroredBy(j.Name) || mirror.WasPromoted(name))
		if !copied && j.Filter.Topic(site.Topic{Name: name}) {
			reasons[name] = "the mirror selects it, but has no copy of it"
		}
	}
	return reasons
}

// transactionExceptions names the partitions whose transactions the source could not tell. If other topics go on copying the source,
// it also names the topics with transactions: nothing says where else these have written, or committed offsets.
func (j *job) transactionExceptions(ctx context.Context, p *plan) (all loss.Account) {
	var ids []fetch.ID
	var unseen []string
	logs := slices.DeleteFunc(logsOf(p.topics...), func(l logPlan) bool { return l.of.KeepAll || l.Deleted })
	for _, l := range logs {
		ids = append(ids, l.log.ID)
		if l.Partition == 0 {
			unseen = append(unseen, l.of.to.Unseen...)
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(unseen))) {
		all.Add(loss.KindTransaction, name, "it was offline or behind while transactions went on, and the source did not tell whether they touch it")
	}
	if len(j.Topics(model.MirrorFollowing, model.MirrorHeld)) == len(p.topics) {
		return all
	}
	producers := j.Leaders.TransactionalProducers(ctx, ids)
	for _, l := range logs {
		if len(producers[l.log.ID]) > 0 {
			all.Add(loss.KindTransaction, l.Topic, "the topic's transactions may also write to topics that go on following, or commit offsets there, "+
				"and would then be split")
		}
	}
	return slices.Compact(all)
}

// schemaExceptions names the schemas if a record is kept that was not followed by a successful sync of schemas. If the
// source's registry was empty at the last sync, that counts only if one of the newest records has a schema id.
func (j *job) schemaExceptions(ctx context.Context, p *plan) loss.Account {
	mirror := j.Meta()
	problem := note.SchemaProblem.Of(mirror)
	named := mirror.Spec.SchemaRegistry != "" || mirror.Spec.SchemaTopic != ""
	hasSchemas := named || problem != "" || note.SourceRegistry.Of(mirror) == note.RegistryUsed
	absent := !hasSchemas && note.SourceRegistry.Of(mirror) == note.RegistryAbsent
	if absent || !schemas.ShouldFollow(j.Image(), j.Name) {
		return nil
	}
	unsynced := map[fetch.ID]model.Offset{}
	for _, l := range logsOf(p.topics...) {
		if from := max(p.states[l.log.ID].Start, l.of.to.schemasEnd(l.of.Topic, l.Partition)); from < l.End {
			unsynced[l.log.ID] = from
		}
	}
	if len(unsynced) == 0 || !hasSchemas && len(j.Leaders.CheckNoSchemaIDs(ctx, unsynced)) == 0 {
		return nil
	}
	return loss.Account{{Kind: "schema", Name: "all", Reason: "records are kept whose schemas may not have been copied: " +
		cmp.Or(problem, "no checkpoint covers them")}}
}

// probeTimeout is how long a failover waits for the source's topics, and detailTimeout for its settings or ACLs once it has answered.
const (
	probeTimeout  = time.Second
	detailTimeout = 3 * time.Second
)

// askSource sets j.source, j.settings and j.unfollowed. The mirror does not know what the source has changed since its last contact, which
// a pause or a drill may have ended long ago.
func (j *job) askSource(ctx context.Context) {
	probing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	unknown := "it does not answer, so the topics, partitions, groups, settings and rights"
	source, err := j.DescribeOwn(probing)
	if err == nil {
		j.source, unknown = source.Topics, "its ACLs cannot be read, so the rights"
		j.unfollowed, err = j.revocations(ctx)
		j.askRetention(ctx)
	}
	if err != nil {
		e := j.unfollowed.Expect("changes", "all", "%s that have changed there since the mirror last looked are unknown", unknown)
		e.Uncounted().Side = loss.Source
	}
	if j.source != nil {
		left := follow.Inventory(ctx, j.Mirror, j.selected(model.MirrorFollowing, model.MirrorHeld))
		j.unfollowed = append(j.unfollowed, left.Without(j.unfollowed)...)
	} else {
		j.unfollowed = slices.Concat(j.unfollowed, follow.RegainedGrants(j.Image(), j.Meta()), follow.UnknownInventory())
	}
}

// askRetention sets j.settings. The limits of compaction are left out, since they apply to the copies already.
func (j *job) askRetention(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	copies := slices.DeleteFunc(j.selected(model.MirrorFollowing, model.MirrorHeld), func(t *meta.Topic) bool {
		theirs, listed := j.source[t.Name]
		return !listed || theirs.Replaces(t)
	})
	var failed map[string]error
	j.settings, failed = j.KeptSettings(ctx, site.Names(copies), "cleanup.policy", "retention.ms", "retention.bytes")
	if len(failed) > 0 {
		j.unfollowed.Expect("changes", "retention", "it does not tell the settings of %d topics, so it may keep more than their copies will",
			len(failed)).Uncounted().Side = loss.Source
	}
}

// revocations names the rights that the source has taken away, and that the mirror has not yet taken away here. It skips
// those on topics that the command leaves as they are.
func (j *job) revocations(ctx context.Context) (all loss.Account, _ error) {
	if j.Meta().Spec.NoACLs {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	atSource, _, err := j.SourceACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	}
	scope := follow.ScopeOf(j.Mirror)
	if err == nil {
		err = follow.AddSource(ctx, j.Mirror, scope, atSource)
	}
	if err != nil {
		return nil, err
	}
	add := func(changes []acl.Binding, permission acl.Permission, reason string) {
		for _, b := range changes {
			if b.Permission == permission && j.concerns(b) {
				all.Add(loss.KindACL, b.String(), "%s", reason).Side = loss.Applications
			}
		}
	}
	plan := scope.PlanACLs(atSource)
	add(plan.Remove, acl.Allow, "the source has revoked it, and it is still in force here; delete it")
	add(plan.Create, acl.Deny, "the source has this denial, and it is not copied; create it")
	return all, nil
}

// concerns reports whether an ACL may apply to the clients of the requested topics.
func (j *job) concerns(b acl.Binding) bool {
	return b.Type != acl.Topic || len(j.request.Topics) == 0 || slices.ContainsFunc(j.request.Topics, func(name string) bool {
		return acl.Filter{Type: acl.Topic, Name: &name, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}.Matches(b)
	})
}

const groupBehind = "it may process a few records again, since the mirror's login may not read __consumer_offsets"

// unknownGroups returns the reason for each group whose exact offsets at the source the plan lacks.
func (j *job) unknownGroups(p *plan) map[string]string {
	mirror, reasons := j.Meta(), map[string]string{}
	for _, t := range p.topics {
		if t.to == nil {
			continue
		}
		if t.to.NoGroups {
			reasons["all"] = "the source has refused or failed the requests for groups' offsets"
		}
		for _, id := range t.to.Refused {
			if j.Filter.Group(id) && !site.HasMoved(mirror, id, t.Name) {
				reasons[id] = "the mirror's login may not read its offsets"
			}
		}
		for _, id := range t.to.behindIn(t.Name) {
			if !t.KeepAll && !site.HasMoved(mirror, id, t.Name) {
				reasons[id] = groupBehind
			}
		}
	}
	uncompared := map[string]bool{}
	for _, l := range logsOf(p.topics...) {
		uncompared[l.Topic] = uncompared[l.Topic] || !l.Deleted && !l.restores()
	}
	for key, move := range note.Moves.All(mirror) { // a position means that the source has offsets too
		if uncompared[key.Topic] && move.HasPosition() && !site.MovedByCommand(mirror, key) {
			reasons[key.Group] = "a client has committed for it here, so it may skip records that it had not read at the source"
		}
	}
	return reasons
}

// rewindGroups resets the groups' offsets to match the truncated logs, and updates the plan's account.
func (j *job) rewindGroups(ctx context.Context, p *plan) error {
	commits, err := j.account(ctx, p)
	if err != nil {
		return err
	}
	skipped, err := j.Commit(ctx, commits)
	for _, id := range slices.Sorted(maps.Keys(skipped)) {
		if !slices.ContainsFunc(p.account, func(e loss.Entry) bool { return e.Kind == loss.KindGroup && e.Name == id && !e.Expected }) {
			p.account.Add(loss.KindGroup, id, "%s", skipped[id])
		}
	}
	return err
}

// rewind returns the offsets that groups must have in the logs after the failover. If the checkpoint covers the group
// and the partition, that is the checkpoint's offset, or model.NoOffset if it has none. Otherwise the stored offset
// stays. All are capped at the new log end.
//
// Example: a log is truncated to 100. A group at 120 that was at 95 in the checkpoint returns to 95. A group whose
// first commit came after the checkpoint loses its offset. For such a share group, see restartQueues.
func rewind(stored site.Commits, logs []logPlan) site.Commits {
	byName := map[model.TopicPartition]logPlan{}
	for _, l := range logs {
		byName[l.log.Name] = l
	}
	wanted := stored.Map(func(at site.GroupPartition, c site.Committed) (site.Committed, bool) {
		l, planned := byName[at.TopicPartition]
		if planned {
			c.Offset = min(c.Offset, l.End)
		}
		return c, planned
	})
	for at := range site.Each(wanted.Offsets) {
		if l := byName[at.TopicPartition]; l.restoresGroup(at.Group) {
			wanted.Offsets.Set(at.Group, at.TopicPartition, site.Committed{Offset: model.NoOffset})
		}
	}
	for _, l := range logs {
		if !l.restores() {
			continue
		}
		restore := func(groups map[string]groupDetail, stored, wanted site.GroupOffsets) {
			for id, group := range groups {
				offset, ok := group.Offsets[l.Partition]
				if group.Missing != 0 { // what was deleted or lowered here stays so
					c, exists := stored[id][l.log.Name]
					offset, ok = min(offset, c.Offset), ok && exists
				}
				if ok {
					wanted.Set(id, l.log.Name, site.Committed{Offset: min(offset, l.End), Metadata: string(group.Metadata[l.Partition])})
				}
			}
		}
		restore(l.of.detail().Groups, stored.Offsets, wanted.Offsets)
		restore(l.of.detail().Queues, stored.ShareStarts, wanted.ShareStarts)
	}
	return wanted
}

// restoresGroup reports whether the log returns to a checkpoint that would have a group's offset in it.
func (l logPlan) restoresGroup(id string) bool {
	return l.restores() && !l.of.to.NoGroups && l.of.to.filter.Group(id) && !slices.Contains(l.of.to.Refused, id)
}

// restartQueues changes the start offsets of the share groups that have begun after the checkpoint.
func (j *job) restartQueues(starts site.GroupOffsets, logs []logPlan) {
	for _, l := range logs {
		for id := range starts {
			c, exists := starts[id][l.log.Name]
			if !exists || !l.restoresGroup(id) || l.of.detail().Queues == nil {
				continue
			}
			if _, known := l.of.detail().Queues[id].Offsets[l.Partition]; !known {
				starts.Set(id, l.log.Name, site.Committed{Offset: j.FirstStart(id, c.Offset, l.End)})
			}
		}
	}
}
