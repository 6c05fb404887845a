package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

// An attempt begins with a check of the copy against the source. narrow asks where their epochs part, and the lane's next fetch
// probes the batch before that. Unless that shows that the copy can simply go on, conclude changes the metadata and ends the attempt.

var errUnanswered = errors.New("the source's answer leaves it out")

// probe is the result of a task's first fetch.
type probe struct {
	t          *task
	likeness   rules.Likeness
	outOfRange bool
}

func byName(a, b *task) int {
	x, y := a.p.Name(), b.p.Name()
	return cmp.Or(cmp.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
}

// narrow lowers the tasks' common offsets by the source's epochs, if it tells them, and has the tasks probe.
func (n *lane) narrow(tasks []*task) error {
	for asking := slices.Clone(tasks); len(asking) > 0; {
		var err error
		if asking, err = n.askEpochEnds(asking); errors.Is(err, errUnsupported) {
			break
		} else if err != nil {
			return err
		}
	}
	for _, t := range tasks {
		t.stage, t.next = probing, t.common
		if t.common > t.p.Offsets().LocalStart {
			t.next--
		}
	}
	return nil
}

// askEpochEnds is one round of narrow. It returns the tasks that need another.
func (n *lane) askEpochEnds(tasks []*task) (again []*task, _ error) {
	request, asked := kmsg.NewPtrOffsetForLeaderEpochRequest(), make(map[model.TopicPartition]*task)
	request.ReplicaID = -1
	slices.SortFunc(tasks, byName)
	for _, t := range tasks {
		name, epoch := t.p.Name(), t.p.State().Mirrored.SourceEpochAt(t.common-1)
		if epoch == model.NoLeaderEpoch {
			continue
		}
		if k := len(request.Topics); k == 0 || request.Topics[k-1].Topic != name.Topic {
			request.Topics = append(request.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name.Topic})
		}
		last := &request.Topics[len(request.Topics)-1]
		last.Partitions = append(last.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: int32(name.Partition), CurrentLeaderEpoch: int32(t.sourceEpoch), LeaderEpoch: int32(epoch),
		})
		asked[name] = t
	}
	if len(asked) == 0 {
		return nil, nil
	}
	r, err := roundTrip[*kmsg.OffsetForLeaderEpochResponse](n.conn, request, 2, 4)
	if err != nil {
		return nil, err
	}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			name := model.TopicPartition{Topic: topic.Topic, Partition: model.Partition(p.Partition)}
			t := asked[name]
			delete(asked, name)
			switch {
			case t == nil, p.ErrorCode == kerr.ClusterAuthorizationFailed.Code: // before 2.3, Kafka answers only brokers
			case p.ErrorCode != 0:
				t.problem = sourceError(p.ErrorCode)
			default:
				end := rules.EpochEnd{Epoch: model.LeaderEpoch(p.LeaderEpoch), End: model.Offset(p.EndOffset)}
				common, more := rules.Narrow(t.p.State().Mirrored, t.common, end)
				t.common = common
				if more {
					again = append(again, t)
				}
			}
		}
	}
	for _, t := range asked {
		t.problem = errUnanswered
	}
	return again, nil
}

// compare reads the answer to a probe. If the copy can go on, the task does so with these batches. Otherwise there is a probe to
// conclude, or an error, or neither if the next fetch has to tell.
func (n *lane) compare(h *harvest, a answer, batches []byte) (_ probe, goOn bool, _ error) {
	t, p := a.t, probe{t: a.t}
	switch {
	case t.next == t.common: // nothing is left here to compare
	case len(batches) > 0:
		local, _, _, err := t.p.ReadLocal(t.next, t.common, 1, nil)
		if err != nil {
			return probe{}, false, err
		}
		ours, _, errOurs := record.Split(local)
		theirs, _, errTheirs := record.Split(batches)
		if errOurs == nil && errTheirs == nil {
			p.likeness = rules.Compare(ours, theirs)
		}
	case model.Offset(a.HighWatermark) < t.common:
		return probe{}, false, fmt.Errorf("the source has committed only %d offsets, and %d are copied", a.HighWatermark, t.common)
	case h.bytes > 0: // others may have taken all the room
		n.session.renew()
		return probe{}, false, nil
	}
	if action, _ := rules.Decide(n.findings(p, model.NoOffset)); action != rules.Copy {
		return p, false, nil
	}
	t.stage, t.next = copying, t.common
	return probe{}, true, nil
}

func (n *lane) findings(p probe, sourceStart model.Offset) *rules.Findings {
	t, role, o := p.t, p.t.p.State(), p.t.p.Offsets()
	m := n.image.Load().Mirrors.ByName(t.mirror)
	return &rules.Findings{
		Topic: t.p.Name().Topic, Log: role.Mirrored, Start: o.Start, Common: t.common, End: o.End, Likeness: p.likeness,
		OutOfRange: p.outOfRange, SourceStart: sourceStart, SourceEpoch: t.sourceEpoch, SkipGaps: m != nil && m.Spec.SkipGaps,
		SameTopic: t.sourceID != model.TopicID{} && role.Mirror != nil && t.sourceID == role.Mirror.SourceID,
	}
}

// conclude acts on the probes after which a copy cannot simply go on.
func (n *lane) conclude(ctx context.Context, probes []probe) error {
	starts, err := n.askStarts(probes)
	if err != nil {
		return err
	}
	var changes []alteration
	for _, p := range probes {
		t := p.t
		if !t.fetchable() {
			continue
		}
		f, a := n.findings(p, starts[t]), alteration{t: t, MirroredLogChange: t.change()}
		switch action, text := rules.Decide(f); action {
		case rules.Copy: // the source has deleted just what was copied
			t.stage, t.next = copying, t.common
			n.session.renew()
			continue
		case rules.Cut:
			const cause = "the source has lost records in an election"
			if err := t.p.CheckCut(t.common); err != nil {
				a = halting(t, cause+", and the "+err.Error()+rules.Remedy)
			} else {
				a, _, t.problem = n.cutting(t, f.End, cause)
			}
		case rules.Skip:
			a.Start = f.SourceStart
			if text != "" {
				a.Notice = &text
			}
		case rules.Halt:
			a = halting(t, text)
		}
		if t.problem == nil {
			changes = append(changes, a)
		}
	}
	n.alter(ctx, changes)
	for _, a := range changes {
		a.t.problem = a.err
		if a.err == nil {
			a.t.problem, a.t.failures = errNewEpoch, 0 // not shown: the next attempt begins with the changed log
		}
	}
	return nil
}

// askStarts returns the source's log starts for the probes that were out of range.
func (n *lane) askStarts(probes []probe) (map[*task]model.Offset, error) {
	const earliest = -2
	request, asked := kmsg.NewPtrListOffsetsRequest(), make(map[model.TopicPartition]*task)
	request.ReplicaID = -1
	slices.SortFunc(probes, func(a, b probe) int { return byName(a.t, b.t) })
	for _, p := range probes {
		name := p.t.p.Name()
		if !p.outOfRange {
			continue
		}
		if k := len(request.Topics); k == 0 || request.Topics[k-1].Topic != name.Topic {
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: name.Topic})
		}
		last := &request.Topics[len(request.Topics)-1]
		last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: int32(name.Partition), CurrentLeaderEpoch: int32(p.t.sourceEpoch), Timestamp: earliest,
		})
		asked[name], p.t.problem = p.t, errUnanswered
	}
	if len(asked) == 0 {
		return nil, nil
	}
	r, err := roundTrip[*kmsg.ListOffsetsResponse](n.conn, request, 1, 7)
	if err != nil {
		return nil, err
	}
	starts := make(map[*task]model.Offset, len(asked))
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			switch t := asked[model.TopicPartition{Topic: topic.Topic, Partition: model.Partition(p.Partition)}]; {
			case t == nil:
			case p.ErrorCode != 0:
				t.problem = sourceError(p.ErrorCode)
			case p.Offset >= 0:
				starts[t], t.problem = model.Offset(p.Offset), nil
			}
		}
	}
	return starts, nil
}
