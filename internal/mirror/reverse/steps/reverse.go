// Package steps carries out the steps of a reversal that need a cluster's metadata or its leaders. The client, in package
// mirror/reverse, puts them in order. Each can be repeated. The package starts no goroutines.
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
	// coordinatorWaitMax is how long this cluster's groups may have no coordinator.
	coordinatorWaitMax = 30 * time.Second
)

// Run carries out a step, which has no result.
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
		return wire.Errorf(kerr.InvalidRequest, "mirror %q has been resumed during its reversal; pause it, and run the command again", m.Name)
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
		return follow(ctx, m, step.Follow)
	}
	return wire.Errorf(kerr.InvalidRequest, "the question names no step of a reversal")
}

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

// awaitQuiet waits until the logs of all topics in a phase are committed to their ends. Closed ones must also have no open
// transaction; those of held ones are cut, or ended by the source.
func awaitQuiet(ctx context.Context, m *site.Mirror, phase model.MirrorPhase, progress func(mirrorjob.Progress)) error {
	for began := time.Now(); ; {
		states, why := m.Leaders.Report(ctx, m.Name), ""
		p := mirrorjob.Progress{Step: "Partitions without writes and open transactions"}
		for _, t := range m.Topics(phase) {
			for i := range t.Partitions {
				name := model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}
				switch s := states[fetch.ID{Topic: t.ID, Partition: name.Partition}]; {
				case !s.Led || s.Phase != phase || s.HighWatermark < s.End:
					why = fmt.Sprintf("%s is not committed to its end; see chronik cluster health %s", name, s.Error)
				case phase == model.MirrorClosed && s.LastStable < s.End:
					why = fmt.Sprintf("%s has an open transaction; stop its producer, and see chronik txn list", name)
				default:
					p.Done++
				}
				p.Total++
			}
		}
		if why == "" {
			return nil
		}
		if time.Since(began) > quietWaitMax {
			return wire.Errorf(kerr.RequestTimedOut, "after %s, %s", quietWaitMax, why)
		}
		progress(p)
		if err := retry.Sleep(ctx, quietPoll+time.Since(began)/20); err != nil {
			return err
		}
	}
}

// follow cuts all topics or none. A leader truncates before it fetches, so nothing has to be waited for.
func follow(ctx context.Context, m *site.Mirror, points map[string][]model.Offset) error {
	var changes []controller.MirroredLogChange
	cuts := map[fetch.ID]model.Offset{}
	held := m.Topics(model.MirrorHeld)
	for _, t := range held {
		if len(points[t.Name]) != len(t.Partitions) {
			return wire.Errorf(kerr.InvalidRequest, "topic %q is held here, but the reversal leaves it out or it has other partitions; "+
				"include it, or delete it here", t.Name)
		}
		for i, point := range points[t.Name] {
			cuts[fetch.ID{Topic: t.ID, Partition: model.Partition(i)}] = point
			changes = append(changes, controller.MirroredLogChange{Topic: t.ID, Partition: model.Partition(i), Cut: &point})
		}
	}
	if len(held) == 0 {
		return nil
	}
	for _, reason := range m.Leaders.CheckReversal(ctx, cuts) {
		return wire.Errorf(kerr.PolicyViolation, "%s; nothing is cut. If that stays so, delete the topic on the old side, and run "+
			"the command again: it is copied from its start, once delete.topic.grace.ms has passed there", reason)
	}
	if err := m.AlterLogs(ctx, changes); err != nil {
		return err
	}
	if err := lowerOffsets(ctx, m, points); err != nil {
		return fmt.Errorf("lower the groups' offsets to the cut: %w", err)
	}
	return m.SetPhase(ctx, model.MirrorFollowing, held, nil)
}

// lowerOffsets takes this cluster's groups back to the points at which the held topics are cut. The mirror replaces only the
// offsets that its source has, and any other would make its group skip the records that are copied in place of those cut.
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
	// The plan has named the groups that are left out, which are those with members.
	_, err = m.Commit(ctx, site.Commits{Phase: model.MirrorHeld, Offsets: lower(stored.Offsets), ShareStarts: lower(stored.ShareStarts)})
	return err
}
