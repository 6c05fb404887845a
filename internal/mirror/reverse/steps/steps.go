// Package steps is the server side of a reversal: it executes, on the active controller, the steps that change metadata
// or wait for partition leaders. The client, package mirror/reverse, requests the steps in order. Every step is
// idempotent. The package starts no goroutines.
package steps

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// quietWaitMax is how long logs may take to stop growing. It covers a transaction with Kafka's default timeout.
	quietWaitMax = 2 * time.Minute
	// coordinatorWaitMax is how long a step waits for this cluster's group coordinators.
	coordinatorWaitMax = 30 * time.Second

	noDryRun = "this step of a reversal has no dry run"
)

// Run executes one step other than StepCheck. Only StepSave and the steps that change nothing have a result.
func Run(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse, progress func(mirrorjob.Progress)) (*mirrorjob.ReverseResult, error) {
	switch {
	case step.Step == mirrorjob.StepDescribe:
		return describe(m), nil
	case step.Step == mirrorjob.StepOffsets:
		return storedOffsets(ctx, m, step.Topics)
	case step.Step == mirrorjob.StepRights:
		return follow.PlanReversedRights(ctx, m, step.Topics, step.Mirrors), nil
	case step.DryRun:
		return nil, wire.Errorf(kerr.InvalidRequest, noDryRun)
	case step.Step == mirrorjob.StepSave:
		return save(ctx, m, step.Saves)
	}
	return nil, run(ctx, m, step, progress)
}

func run(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse, progress func(mirrorjob.Progress)) error {
	switch {
	case step.Step == mirrorjob.StepBegin:
		return changeNamed(ctx, m, meta.EventBeginReversal, step.Topics)
	case step.Step == mirrorjob.StepUnfence:
		return m.LiftFences(ctx, site.FencesOf(m.Meta(), step.Topics))
	case step.Step == mirrorjob.StepFinish:
		return m.Change(ctx, meta.EventFinishReversal, named(m, step.Topics, model.MirrorPromoted, model.MirrorClosed))
	case step.Step == mirrorjob.StepGiveUp:
		return m.Change(ctx, meta.EventReopen, named(m, step.Topics, model.MirrorPromoted))
	case step.Step == mirrorjob.StepRelease:
		if held := named(m, step.Topics, model.MirrorHeld); len(held) > 0 { // they count as reversed, since the other side owns them
			return m.MakeWritable(ctx, meta.EventRelease, held, nil)
		}
		return nil
	case len(step.Reopen) > 0:
		_, err := reopen(ctx, m, named(m, step.Reopen, model.MirrorPromoted, model.MirrorClosed), nil)
		return err
	case len(step.Close) > 0:
		if err := changeNamed(ctx, m, meta.EventClose, step.Close); err != nil {
			return err
		}
		return AwaitQuiet(ctx, m, named(m, step.Close, model.MirrorClosed), progress)
	case step.Step == mirrorjob.StepHold:
		return hold(ctx, m, step.Adoptions, progress)
	case step.Step == mirrorjob.StepFollow:
		if err := follow.ShareRights(ctx, m, step.Shared); err != nil {
			return err
		}
		return truncateAndFollow(ctx, m, step)
	}
	return wire.Errorf(kerr.InvalidRequest, "this node does not know the step %.50q of a reversal", step.Step)
}

// named returns those of the named topics that are in the mirror, and in one of the phases.
func named(m *site.Mirror, names []string, phases ...model.MirrorPhase) (topics []*meta.Topic) {
	image := m.Image()
	for _, name := range names {
		if t := image.Topics.ByName(name); site.In(t, m.Name, phases...) {
			topics = append(topics, t)
		}
	}
	return topics
}

func describe(m *site.Mirror) *mirrorjob.ReverseResult {
	r := &mirrorjob.ReverseResult{
		SourceIDs: map[string]model.TopicID{}, FormerIDs: map[string]model.TopicID{}, Settings: note.SourceSettings.Of(m.Meta()),
		Replaced: note.Replaced.Of(m.Meta()), Primary: follow.IsPrimary(m.Meta()),
	}
	image, former := m.Image(), note.FormerTopics.Of(m.Meta())
	r.Own, r.OwnKnown = site.OwnTopics(image, m.Meta())
	r.Own = slices.DeleteFunc(r.Own, func(name string) bool { return slices.Contains(former, image.Topics.ByName(name).ID) })
	for _, name := range slices.Sorted(slices.Values(m.Meta().PromotedNames())) {
		t, id := m.Image().Topics.ByName(name), m.Meta().PromotedFrom(name)
		if t == nil {
			r.Deleted = append(r.Deleted, name)
		}
		if !id.IsZero() && (t == nil || t.Mirror == nil || t.Mirror.SourceID != id) {
			r.FormerIDs[name] = id
		}
	}
	for _, t := range m.Topics(model.MirrorPromoted, model.MirrorClosed) {
		if m.Meta().HasFailedOver(t) {
			r.FailedOver = append(r.FailedOver, t.Name)
		}
		if t.Mirror.SourceID.IsZero() {
			r.Joined = append(r.Joined, t.Name)
		} else if t.Mirror.SourceID != t.ID {
			r.SourceIDs[t.Name] = t.Mirror.SourceID
		}
		if state := m.Meta().StateOf(t); state.In(meta.StateReversing, meta.StateClosed) {
			r.Reversing = append(r.Reversing, t.Name)
		} else if state.In(meta.StateReversed, meta.StateTakenBack, meta.StateReturned) {
			r.Reversed = append(r.Reversed, t.Name)
		}
	}
	return r
}

// existing returns the named topics, which need not be the mirror's yet.
func existing(image *meta.Image, names []string) (topics []*meta.Topic, _ error) {
	for _, name := range names {
		t := image.Topics.ByName(name)
		if t == nil {
			return nil, wire.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %.249q", name)
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// changeNamed applies an event to the named topics, which may join the mirror by it.
func changeNamed(ctx context.Context, m *site.Mirror, e meta.MirrorEvent, names []string) error {
	topics, err := existing(m.Image(), names)
	if err != nil {
		return err
	}
	return m.Change(ctx, e, topics)
}

// hold adds existing topics of this cluster to the mirror, in the held phase, which stops writes to them.
func hold(ctx context.Context, m *site.Mirror, adoptions []mirrorjob.Adoption, progress func(mirrorjob.Progress)) error {
	var names []string
	receive := controller.ChangeMirrorState{Mirror: m.Name, Event: meta.EventReceive}
	command := controller.MirrorTopics{Mirror: m.Name} // adds the partitions that the other side has added
	for _, a := range adoptions {
		t := m.Image().Topics.ByName(a.Topic)
		if t != nil && (t.ID == a.ID || a.OwnID || t.ReadOnly()) {
			receive.Topics = append(receive.Topics, controller.ChangedTopic{ID: t.ID, SourceID: a.ID, SourceEpoch: a.Epoch})
		}
		names = append(names, a.Topic)
		command.Topics = append(command.Topics, controller.MirrorTopic{
			Name: a.Topic, ID: a.ID, Partitions: a.Partitions, ReplicationFactor: -1, SourceEpoch: a.Epoch, OwnID: a.OwnID,
		})
	}
	if _, err := m.Submit(ctx, receive); err != nil {
		return err
	}
	result, err := m.Submit(ctx, command)
	outcome, _ := result.(controller.TopicsMirrored)
	if refusal := cmp.Or(outcome.Errors...); refusal != nil {
		return refusal
	}
	if err != nil {
		return err
	}
	return AwaitQuiet(ctx, m, named(m, names, model.MirrorHeld), progress)
}

// AwaitQuiet waits until every leader of the topics has applied their phase, and its high watermark has
// reached the log end offset. Closed topics must also have no open transaction. Held topics may have one: it will be
// truncated, or ended by a marker from the source.
func AwaitQuiet(ctx context.Context, m *site.Mirror, topics []*meta.Topic, progress func(mirrorjob.Progress)) error {
	err := site.Await(ctx, quietWaitMax, func() (obstacle error) {
		states := m.Leaders.Report(ctx, m.Name)
		p := mirrorjob.Progress{Step: "Partitions without writes and open transactions"}
		for l := range site.Logs(topics...) {
			switch s := states[l.ID]; {
			case !s.Led || s.Phase != l.Topic.Mirror.Phase || s.HighWatermark < s.End:
				obstacle = fmt.Errorf("%s has no ready leader, or is not fully replicated; see chronik cluster health. %s", l.Name, s.Error)
			case s.Phase == model.MirrorClosed && s.LastStable < s.End:
				obstacle = fmt.Errorf("%s has an open transaction; stop its producer, and see chronik txn list", l.Name)
			default:
				p.Done++
			}
			p.Total++
		}
		if obstacle != nil {
			progress(p)
		}
		return obstacle
	})
	if err == nil {
		return nil
	}
	return cmp.Or[error](context.Cause(ctx), wire.Errorf(kerr.RequestTimedOut, "after %s, %s", quietWaitMax, err))
}

// Warnings reports a mirror's unfinished reversals, for its status, each with what finishes or undoes it.
func Warnings(image *meta.Image, mirror *meta.Mirror) (warnings []mirrorjob.Condition) {
	var copying, undoing, accept []string
	others := map[meta.MirrorState][]string{}
	for _, t := range image.Topics.OfMirror(mirror.Name) {
		switch w, state := site.WayBackOf(mirror, t), image.StateOf(t); {
		case w != nil && w.Undoing:
			undoing = append(undoing, t.Name)
		case w != nil && w.Copying:
			copying, accept = append(copying, t.Name), append(accept, w.Accept...)
		case state == meta.StateClosed: // release 0.4 keeps no record
			copying = append(copying, t.Name)
		case w == nil:
			others[state] = append(others[state], t.Name)
		}
	}
	warn := func(format string, args ...any) {
		warnings = append(warnings, mirrorjob.Condition{Kind: "reversal", Text: fmt.Sprintf(format, args...)})
	}
	reopen := func(topics []string) string {
		return printable.Command("chronik mirror reverse %s --topics %s --reopen", mirror.Name, printable.List(topics...))
	}
	if len(copying) > 0 {
		finish := printable.Command("chronik mirror reverse %s --topics %s --accept %s",
			mirror.Name, printable.List(copying...), slices.Compact(slices.Sorted(slices.Values(accept))))
		warn("the way back of %d topics is unfinished, and the source may take writes to them; unless the command is running, "+
			"finish it with %s, or undo it with %s", len(copying), finish, reopen(copying))
	}
	if len(undoing) > 0 {
		warn("the way back of %d topics is given up, but not all is undone at the source, which may take writes to them; "+
			"run %s, with --accept all if the source is gone", len(undoing), reopen(undoing))
	}
	if names := others[meta.StateReversing]; len(names) > 0 {
		warn("the reversal of %d topics such as %s has not ended, and both sides may take writes to them; "+
			"if the command was interrupted, run it again", len(names), names[0])
	}
	if names := others[meta.StateReceiving]; len(names) > 0 {
		warn("a reversal holds %d topics such as %s, which are neither copied nor writable; "+
			"if the command was interrupted, run it again at the other cluster", len(names), names[0])
	}
	return warnings
}
