package steps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/schema/stored"
)

// sourceWaitMax is how long a reopening waits for a source that does not answer. The topics take no writes meanwhile.
const sourceWaitMax = 10 * time.Second

// CopyBack executes one of the steps that only a reversal to Kafka has.
func CopyBack(ctx context.Context, m *site.Mirror, q mirrorjob.CopyBack, _ func(mirrorjob.Progress)) (_ *mirrorjob.CopyBackResult, err error) {
	names := make([]string, len(q.Topics))
	for i, w := range q.Topics {
		names[i] = w.Topic
	}
	topics, result := named(m, names, model.MirrorPromoted, model.MirrorClosed), new(mirrorjob.CopyBackResult)
	switch {
	case q.Step == mirrorjob.CopyBackSurvey || q.Step == mirrorjob.CopyBackGroups:
		return survey(ctx, m, names, q.Step == mirrorjob.CopyBackSurvey)
	case q.DryRun:
		err = wire.Errorf(kerr.InvalidRequest, noDryRun)
	case q.Step == mirrorjob.CopyBackBegin:
		if topics, err = existing(m.Image(), names); err == nil {
			err = m.Change(ctx, meta.EventBeginReversal, topics, notesOf(m, q, topics)...)
		}
	case len(topics) != len(names):
		err = wire.Errorf(kerr.InvalidRequest, "not all of the topics are promoted or closed any more; run the command again")
	case q.Step == mirrorjob.CopyBackRecord:
		err = record(ctx, m, q, topics)
	case q.Step == mirrorjob.CopyBackReturn:
		err = handOver(ctx, m, q, names, topics)
	case q.Step == mirrorjob.CopyBackReopen:
		result.LeftOut, err = reopen(ctx, m, topics, q.Accept)
	case q.Step == mirrorjob.CopyBackUndone:
		err = m.Note(ctx, notesOf(m, q, topics)...)
	default:
		err = wire.Errorf(kerr.InvalidRequest, "this node's version does not support the step %.80q", q.Step)
	}
	return result, err
}

// notesOf returns the notes that store a request's records for topics, with what only the controller knows.
func notesOf(m *site.Mirror, q mirrorjob.CopyBack, topics []*meta.Topic) []note.Change {
	mirror, unfencing := m.Meta(), map[string]bool{}
	for _, f := range site.Fences(mirror) {
		unfencing[f.Topic] = q.Step != mirrorjob.CopyBackUndone
	}
	records := make([]*note.WayBack, len(topics))
	for i, t := range topics {
		before, w := site.WayBackOf(mirror, t), &note.WayBack{WayBack: q.Topics[i]}
		if i == 0 {
			w.Accept = q.Accept
		}
		w.Unfenced, w.Undoing = unfencing[t.Name] || before != nil && before.Unfenced, false
		records[i] = w
	}
	return site.WayBackNotes(topics, records)
}

// record stores the changes that the client is about to make. For a hand-over the topics must still be closed.
func record(ctx context.Context, m *site.Mirror, q mirrorjob.CopyBack, topics []*meta.Topic) error {
	for _, t := range topics {
		if m.Meta().StateOf(t) == meta.StatePromoted || q.Step == mirrorjob.CopyBackReturn && t.Mirror.Phase != model.MirrorClosed {
			return wire.Errorf(kerr.InvalidRequest, "topic %q has been reopened during its reversal", t.Name)
		}
	}
	return m.Note(ctx, notesOf(m, q, topics)...)
}

// handOver makes the source the owner of closed topics. That is recorded last, once the source has all that it needs.
func handOver(ctx context.Context, m *site.Mirror, q mirrorjob.CopyBack, names []string, topics []*meta.Topic) error {
	if err := record(ctx, m, q, topics); err != nil {
		return err
	}
	if err := m.LiftFences(ctx, site.FencesOf(m.Meta(), names)); err != nil {
		return err
	}
	// A new range of producer ids also makes this cluster's registry skip ids, which the source's may now give out.
	if _, err := m.Submit(ctx, controller.RaiseProducerIDs{Above: m.Image().NextProducerID}); err != nil {
		return err
	}
	// The groups' offsets are copied again if the topics are mirrored anew.
	moves := site.ForgetMoves(m.Meta(), names, func(string) bool { return true })
	return m.Change(ctx, meta.EventFinishReversal, topics, append(moves, notesOf(m, q, topics)...)...)
}

// reopen ends the reversal of topics, and makes them writable here. It first restores their fences, and returns those
// that it could not: the source may be down, which is a reason to stay. Undoing is set first, so that the status asks
// for the rest after a crash.
func reopen(ctx context.Context, m *site.Mirror, topics []*meta.Topic, accept loss.Consent) (open loss.Account, _ error) {
	reach := sync.OnceValue(func() error {
		ctx, cancel := context.WithTimeout(ctx, sourceWaitMax)
		defer cancel()
		_, err := m.DescribeOwn(ctx)
		return err
	})
	if err := accept.Require(writtenSinceReturn(ctx, m, topics, reach)); err != nil {
		return nil, err
	}
	var records []*note.WayBack
	var unfenced []string
	for _, t := range topics {
		w := cmp.Or(site.WayBackOf(m.Meta(), t), &note.WayBack{Topic: t.Name})
		w.Undoing = true
		records = append(records, w)
		if w.Unfenced {
			unfenced = append(unfenced, t.Name)
		}
	}
	if err := m.Note(ctx, site.WayBackNotes(topics, records)...); err != nil {
		return nil, err
	}
	failure := restoreFences(ctx, m, unfenced, reach)
	for _, w := range records {
		w.Unfenced = w.Unfenced && failure != nil
		if w.Unfenced {
			open.Add("fence", w.Topic, "the source may take writes too: %v", failure)
		}
	}
	return open, m.Change(ctx, meta.EventReopen, topics, site.WayBackNotes(topics, records)...)
}

func restoreFences(ctx context.Context, m *site.Mirror, topics []string, reach func() error) error {
	if len(topics) == 0 {
		return nil
	}
	if err := reach(); err != nil {
		return err
	}
	apply, err := m.PlanFences(ctx, topics)
	if err != nil {
		return err
	}
	return apply(ctx)
}

// writtenSinceReturn returns an exception for each returned topic that has, or may have, new records at the source.
func writtenSinceReturn(ctx context.Context, m *site.Mirror, topics []*meta.Topic, reach func() error) (exceptions loss.Account) {
	mirror := m.Meta()
	returned := slices.DeleteFunc(slices.Clone(topics), func(t *meta.Topic) bool { return mirror.StateOf(t) != meta.StateReturned })
	if len(returned) == 0 {
		return nil
	}
	var ends site.Offsets
	err := reach()
	if err == nil {
		ends, err = m.Offsets(ctx, site.Partitions(returned), site.End)
	}
	for _, t := range returned {
		var written model.Offset
		known := true
		for p, copied := range site.SourceEnds(mirror, t) {
			end, ok := ends[model.TopicPartition{Topic: t.Name, Partition: model.Partition(p)}]
			written += max(end-copied, 0)
			known = known && ok
		}
		if written > 0 {
			exceptions.Add("records", t.Name, "the source owns it, and has written %d offsets since the way back, which this cluster lacks", written)
		} else if !known {
			exceptions.Add("records", t.Name, "the source owns it, and may have records that this cluster lacks (%v)", err)
		}
	}
	return exceptions
}

// survey returns what only the controller knows about the way back of topics to Kafka.
func survey(ctx context.Context, m *site.Mirror, names []string, withSchemas bool) (*mirrorjob.CopyBackResult, error) {
	ctx, cancel := context.WithTimeout(ctx, quietWaitMax)
	defer cancel()
	image, mirror := m.Image(), m.Meta()
	result := &mirrorjob.CopyBackResult{AtPromotion: map[string]map[string]int64{}}
	going := make(map[string]bool, len(names))
	for _, name := range names {
		going[name] = true
		if sums := note.SumsAtPromotion.Of(mirror, name); sums != nil {
			result.AtPromotion[name] = sums
		}
		if t := image.Topics.ByName(name); t != nil && site.MovedAgain(mirror, t) {
			result.MovedAgain = append(result.MovedAgain, name)
		}
	}
	commits, err := m.CommittedHere(ctx, mirror)
	if err != nil {
		return nil, err
	}
	result.Commits = slices.DeleteFunc(commits, func(c mirrorjob.LocalCommits) bool { return !going[c.Topic] })
	if withSchemas && !mirror.Spec.NoSchemas {
		result.LeftOut = missingSchemas(ctx, m, func(topic string) bool { return !going[topic] && image.Topics.ByName(topic) != nil })
	}
	return result, nil
}

// missingSchemas returns the schema versions that the source's registry lacks, or has with another id. Subjects that are
// named after a topic which stays are omitted.
func missingSchemas(ctx context.Context, m *site.Mirror, stays func(topic string) bool) (missing loss.Account) {
	const remedy = "; keep the clients' schema.registry.url at this cluster, or register it there with its id, in the mode IMPORT"
	here, err := schemacopy.Read(ctx, schemacopy.From{Registry: m.Registry, OnlyExport: true})
	if err != nil {
		return []loss.Entry{{Kind: "schema", Name: "all", Reason: "cannot read this cluster's registry: " + err.Error()}}
	}
	needed := slices.DeleteFunc(slices.Clone(here.Entries), func(e stored.Entry) bool {
		if e.Schema == nil || stored.IsKept(e.Version, e.Schema.Deleted) { // the old registry has deleted a kept one
			return true
		}
		_, subject := stored.Split(e.Subject)
		topic, isValue := strings.CutSuffix(subject, "-value")
		if !isValue {
			topic, _ = strings.CutSuffix(subject, "-key")
		}
		return topic != subject && stays(topic)
	})
	if len(needed) == 0 {
		return nil
	}
	old, err := schemacopy.Read(ctx, m.SourceRegistry())
	if errors.Is(err, schemaclient.ErrUnsupported) {
		err = errors.New("the mirror names none")
	}
	if err != nil {
		return []loss.Entry{{Kind: "schema", Name: "all", Reason: fmt.Sprintf(
			"cannot tell whether the old registry has each schema (%s)%s", err, remedy)}}
	}
	difference := schemacopy.Compare(needed, old.Entries, schemacopy.Import)
	for _, e := range difference.Changes {
		missing.Add("schema", e.Key.String(), "the old registry lacks it"+remedy)
	}
	live := map[stored.Key]bool{}
	for _, e := range needed {
		live[e.Key] = !e.Schema.Deleted
	}
	for _, e := range old.Entries {
		if live[e.Key] && e.Schema.Deleted {
			missing.Expect("schema", e.Key.String(), "the old registry has deleted it, so producers have to register it again").Notice = true
		}
	}
	for _, p := range difference.Problems {
		missing.Add("schema", p.Key.String(), "in the old registry %s; keep the clients' schema.registry.url at this cluster", p.Reason)
	}
	return missing
}
