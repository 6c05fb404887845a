package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/failover"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Job runs the commands of a drill, with the Job of its failover.
type Job failover.Job

// Run starts or ends a drill, or continues an interrupted command.
func (j Job) Run(ctx context.Context, m *site.Mirror, d mirrorjob.Drill, progress func(mirrorjob.Progress)) (*mirrorjob.DrillResult, error) {
	if !d.End {
		return j.start(ctx, m, d, progress)
	}
	if len(d.Topics) > 0 {
		return nil, wire.Errorf(kerr.InvalidRequest, "a drill ends for all its topics together")
	}
	return j.end(ctx, m, d.DryRun, progress)
}

// start records the drill, and then fails its topics over.
func (j Job) start(ctx context.Context, m *site.Mirror, d mirrorjob.Drill, progress func(mirrorjob.Progress)) (*mirrorjob.DrillResult, error) {
	topics, err := selectTopics(m, d.Topics)
	if err != nil {
		return nil, err
	}
	r := &mirrorjob.DrillResult{Topics: site.Names(topics)}
	if !slices.ContainsFunc(topics, (*meta.Topic).ReadOnly) {
		r.Account.Expect("drill", m.Name, "an earlier run has started it, and has named what its applications lack").Uncounted()
		return r, nil
	}
	if r.Failover, err = failover.Job(j).Run(ctx, m, mirrorjob.Failover{Topics: r.Topics, DryRun: true}, progress); err != nil {
		return nil, err
	}
	local, err := m.Local(ctx)
	if err != nil {
		return nil, err
	}
	r.BusyGroups = busyGroups(local, r.Topics)
	r.Account = startAccount(r)
	if d.DryRun {
		return r, nil
	}
	if err := d.Accept.Require(r.Account); err != nil {
		return nil, err
	}
	if err := m.Change(ctx, meta.EventBeginDrill, topics); err != nil {
		return nil, err
	}
	if r.Failover, err = j.failOver(ctx, m, r.Topics, progress); err != nil {
		if len(m.InState(meta.StateDrillFollowing)) == len(topics) { // it was refused
			return nil, errors.Join(err, m.Change(ctx, meta.EventEndDrill, topics))
		}
		return nil, fmt.Errorf("%w; or give the drill up with %s", err, printable.Command("chronik mirror drill end %s", m.Name))
	}
	r.Account = startAccount(r)
	m.Logger.Info("A drill has started", "topics", len(topics))
	return r, nil
}

// startAccount returns what the start of a drill loses: what its failover takes back in this cluster, until the source is copied
// again. The source keeps its own, and retention stands still. The applications also meet what a failover would leave behind.
func startAccount(r *mirrorjob.DrillResult) loss.Account {
	here := slices.DeleteFunc(slices.Clone(r.Failover.Account), func(e loss.Entry) bool { return e.Side != loss.Here || e.Kind == loss.KindRetention })
	listed := slices.DeleteFunc(slices.Clone(r.Failover.Account), func(e loss.Entry) bool {
		isOpen := e.Kind == loss.KindTransaction && e.Side == loss.Source
		return !e.Notice && !isOpen && e.Kind != loss.KindUser && e.Kind != loss.KindMember
	})
	return loss.Join(r.StartExceptions(), here, listed.Without(here).AsNotices())
}

// failOver makes the drill's topics writable. It saves the groups' offsets just before. The failover's exceptions
// need no consent, since its result is discarded: they are what the drill has found.
func (j Job) failOver(ctx context.Context, m *site.Mirror, topics []string, progress func(mirrorjob.Progress)) (*mirrorjob.FailoverResult, error) {
	j.BeforePromotion = func(ctx context.Context) error { return saveOffsets(ctx, m, topics) }
	return failover.Job(j).Run(ctx, m, mirrorjob.Failover{Topics: topics, Accept: loss.Consent{loss.AcceptAll}}, progress)
}

// selectTopics returns the topics with which a drill starts, sorted by name: the named ones, or all that follow. If a
// drill has started, they must be its topics.
func selectTopics(m *site.Mirror, names []string) ([]*meta.Topic, error) {
	image, mirror := m.Image(), m.Meta()
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	running := Topics(image, mirror)
	same := slices.Equal(names, site.Names(running)) || len(names) == 0 && len(m.InState(meta.StateFollowing)) == 0
	switch {
	case len(running) > 0 && (len(m.InState(meta.StateDrillClosed, meta.StateDrillUndoing)) > 0 || !same):
		return nil, wire.Errorf(kerr.InvalidRequest, "mirror %q is in another drill; end it first with %s",
			m.Name, printable.Command("chronik mirror drill end %s", m.Name))
	case len(running) > 0:
		return running, nil
	case len(m.Topics(model.MirrorHeld)) > 0:
		return nil, wire.Errorf(kerr.InvalidRequest, "an unfinished command holds topics of mirror %q; see %s",
			m.Name, printable.Command("chronik mirror status %s", m.Name))
	}
	topics := m.Selected(names, model.MirrorFollowing)
	for _, name := range names {
		if !site.In(image.Topics.ByName(name), m.Name, model.MirrorFollowing) {
			return nil, wire.Errorf(kerr.InvalidRequest, "mirror %q copies no topic %.249q", m.Name, name)
		}
	}
	for l := range site.Logs(topics...) {
		// A halted copy may have records that the source has lost, and could not get them back after the truncation.
		if l.Halt != "" && !l.Topic.DeletedAtSource() {
			return nil, wire.Errorf(kerr.PolicyViolation, "%s has halted (%s); resolve that, or name the other topics with --topics", l.Name, l.Halt)
		}
	}
	if len(topics) == 0 {
		return nil, wire.Errorf(kerr.InvalidRequest, "mirror %q copies no topic, so there is nothing to drill", m.Name)
	}
	return topics, nil
}

// Topics returns the topics that are in a mirror's drill, sorted by name.
func Topics(image *meta.Image, mirror *meta.Mirror) []*meta.Topic {
	return slices.DeleteFunc(image.Topics.OfMirror(mirror.Name), func(t *meta.Topic) bool { return !image.StateOf(t).InDrill() })
}

// Warnings reports a running drill, for the mirror's status.
func Warnings(image *meta.Image, mirror *meta.Mirror) []mirrorjob.Condition {
	topics := Topics(image, mirror)
	if len(topics) == 0 {
		return nil
	}
	return []mirrorjob.Condition{{Kind: "drill", Text: fmt.Sprintf(
		"%d topics such as %s are in a drill: they are not copied, and what is written to them here will be discarded; "+
			"end it with %s", len(topics), topics[0].Name, printable.Command("chronik mirror drill end %s", mirror.Name))}}
}

// CheckNone fails if a mirror is in a drill. No topic may change its owner then, or the drill's records could become real.
func CheckNone(image *meta.Image, mirror *meta.Mirror) error {
	if len(Topics(image, mirror)) == 0 {
		return nil
	}
	return wire.Errorf(kerr.PolicyViolation, "mirror %q is in a drill: end it first with %s, "+
		"which discards the drill's records, and does not need the source", mirror.Name, printable.Command("chronik mirror drill end %s", mirror.Name))
}
