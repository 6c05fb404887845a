// Package steps is the server side of a reversal: it executes, on the active controller, the steps that change metadata
// or wait for partition leaders. The client, package mirror/reverse, requests the steps in order. Every step is
// idempotent. The package starts no goroutines.
package steps

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/promote"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// quietWaitMax is how long logs may take to stop growing. It covers a transaction with Kafka's default timeout.
	quietWaitMax = 2 * time.Minute
	quietPoll    = 20 * time.Millisecond
	// coordinatorWaitMax is how long lowerOffsets waits for this cluster's group coordinators.
	coordinatorWaitMax = 30 * time.Second
)

// Run executes one step. The result is always nil; it gives Run the same form as the other mirror jobs.
func Run(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse, progress func(mirrorjob.Progress)) (*struct{}, error) {
	return nil, run(ctx, m, step, progress)
}

func run(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse, progress func(mirrorjob.Progress)) error {
	switch {
	case step.Unfence:
		return promote.Unfence(ctx, m)
	case len(step.Reopen) > 0:
		_, err := m.Submit(ctx, controller.CloseTopics{Mirror: m.Name, Topics: step.Reopen, Reopen: true})
		return err
	case !m.Meta().Spec.Paused:
		return wire.Errorf(kerr.InvalidRequest,
			"mirror %q has been resumed during its reversal; pause it, and run the command again", m.Name)
	case len(step.Close) > 0:
		if _, err := m.Submit(ctx, controller.CloseTopics{Mirror: m.Name, Topics: step.Close}); err != nil {
			return err
		}
		return awaitQuiet(ctx, m, model.MirrorClosed, progress)
	case len(step.Adopt) > 0:
		if err := adopt(ctx, m, step.Adopt); err != nil {
			return err
		}
		return awaitQuiet(ctx, m, model.MirrorHeld, progress)
	case len(step.Follow) > 0:
		return truncateAndFollow(ctx, m, step.Follow)
	}
	return wire.Errorf(kerr.InvalidRequest, "the request names no step of a reversal")
}

// adopt adds existing topics of this cluster to the mirror, in the held phase, which stops writes to them.
func adopt(ctx context.Context, m *site.Mirror, adoptions []mirrorjob.Adoption) error {
	command := controller.MirrorTopics{Mirror: m.Name}
	for _, a := range adoptions {
		command.Topics = append(command.Topics, controller.MirrorTopic{
			Name: a.Topic, ID: a.ID, Partitions: a.Partitions, ReplicationFactor: -1, SourceEpoch: a.Epoch, Adopt: true,
		})
	}
	result, err := m.Submit(ctx, command)
	if outcome, ok := result.(controller.TopicsMirrored); ok {
		for _, refusal := range outcome.Errors {
			if refusal != nil {
				return refusal
			}
		}
	}
	return err
}

// awaitQuiet waits until, in all topics of a phase, every leader has applied the phase and its high watermark has
// reached the log end offset. Closed topics must also have no open transaction. Held topics may have one: it will be
// truncated, or ended by a marker from the source.
func awaitQuiet(ctx context.Context, m *site.Mirror, phase model.MirrorPhase, progress func(mirrorjob.Progress)) error {
	for began := time.Now(); ; {
		states := m.Leaders.Report(ctx, m.Name)
		waitingFor := ""
		p := mirrorjob.Progress{Step: "Partitions without writes and open transactions"}
		for _, t := range m.Topics(phase) {
			for i := range t.Partitions {
				name := model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}
				switch s := states[fetch.ID{Topic: t.ID, Partition: name.Partition}]; {
				case !s.Led || s.Phase != phase || s.HighWatermark < s.End:
					waitingFor = fmt.Sprintf("%s has no ready leader, or is not fully replicated; see chronik cluster health %s", name, s.Error)
				case phase == model.MirrorClosed && s.LastStable < s.End:
					waitingFor = fmt.Sprintf("%s has an open transaction; stop its producer, and see chronik txn list", name)
				default:
					p.Done++
				}
				p.Total++
			}
		}
		if waitingFor == "" {
			return nil
		}
		if time.Since(began) > quietWaitMax {
			return wire.Errorf(kerr.RequestTimedOut, "after %s, %s", quietWaitMax, waitingFor)
		}
		progress(p)
		if err := retry.Sleep(ctx, quietPoll+time.Since(began)/20); err != nil {
			return err
		}
	}
}

// truncateAndFollow truncates the held topics to their common points, lowers the groups' offsets, and starts mirroring.
// If any partition cannot be truncated, none is. The truncations are only recorded in the metadata here: each leader
// applies its own before it fetches.
func truncateAndFollow(ctx context.Context, m *site.Mirror, points map[string][]model.Offset) error {
	var changes []controller.MirroredLogChange
	truncateTo := map[fetch.ID]model.Offset{}
	held := m.Topics(model.MirrorHeld)
	for _, t := range held {
		if len(points[t.Name]) != len(t.Partitions) {
			return wire.Errorf(kerr.InvalidRequest,
				"topic %q is held here, but the reversal leaves it out or it has other partitions; "+
					"include it, or delete it here", t.Name)
		}
		for i, point := range points[t.Name] {
			truncateTo[fetch.ID{Topic: t.ID, Partition: model.Partition(i)}] = point
			changes = append(changes, controller.MirroredLogChange{Topic: t.ID, Partition: model.Partition(i), Cut: &point})
		}
	}
	if len(held) == 0 {
		return nil
	}
	for _, reason := range m.Leaders.CheckReversal(ctx, truncateTo) {
		return wire.Errorf(kerr.PolicyViolation,
			"%s; nothing was truncated. If the problem persists, delete the topic on the old side, and run "+
				"the command again: it is copied from its start, once delete.topic.grace.ms has passed there", reason)
	}
	if err := m.AlterLogs(ctx, changes); err != nil {
		return err
	}
	if err := lowerOffsets(ctx, m, points); err != nil {
		return fmt.Errorf("lower the groups' offsets to the truncation offsets: %w", err)
	}
	return m.SetPhase(ctx, model.MirrorFollowing, held, nil)
}

// lowerOffsets lowers this cluster's committed offsets to the offsets at which the held topics are truncated.
//
// Example: a group has committed 120, and the log is truncated to 100. The mirror then copies different records to the
// offsets from 100 on. It overwrites the group's offset only if the source has one, so the group could skip 20 records.
func lowerOffsets(ctx context.Context, m *site.Mirror, points map[string][]model.Offset) error {
	ctx, cancel := context.WithTimeout(ctx, coordinatorWaitMax)
	defer cancel()
	stored, err := m.Stored(ctx, model.MirrorHeld)
	if err != nil {
		return err
	}
	lower := func(groups site.GroupOffsets) site.GroupOffsets {
		lowered := site.GroupOffsets{}
		for id, offsets := range groups {
			for p, c := range offsets {
				if ends := points[p.Topic]; int(p.Partition) < len(ends) && c.Offset > ends[p.Partition] {
					lowered.Set(id, p, site.Committed{Offset: ends[p.Partition], Metadata: c.Metadata})
				}
			}
		}
		return lowered
	}
	// Commit skips groups that have members. The plan has already warned about them.
	_, err = m.Commit(ctx, site.Commits{
		Phase: model.MirrorHeld, Offsets: lower(stored.Offsets), ShareStarts: lower(stored.ShareStarts),
	})
	return err
}
