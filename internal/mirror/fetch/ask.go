package fetch

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// callTimeout bounds a call to another node, or to the controller, that waits for no records.
const callTimeout = 5 * time.Second

// Report asks the leaders, once, for the states of all partitions of a mirror's topics, including promoted ones.
func (s *Service) Report(ctx context.Context, mirror string) map[ID]State {
	image := s.Relay.Image()
	var items []item
	for topic := range image.Topics.All() {
		if topic.MirroredBy(mirror) {
			for p := range topic.Partitions {
				items = append(items, item{ID: ID{topic.ID, model.Partition(p)}})
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	states := make(map[ID]State, len(items))
	for i, o := range s.askLeaders(ctx, image, opReport, items) {
		states[items[i].ID] = o.State
	}
	return states
}

// Await returns once each partition has committed its goal's end and, if it is following, is settled in the goal's
// epoch or a later one. It follows changes of leader. It fails if a partition that has not got there is halted, paused or
// no longer following, and when ctx ends; the error names a partition and the cause.
func (s *Service) Await(ctx context.Context, goals map[ID]Goal) error {
	items := make([]item, 0, len(goals))
	for id, goal := range goals {
		items = append(items, item{ID: id, goal: goal})
	}
	_, err := s.askUntilDone(ctx, opAwait, items)
	return err
}

// Finish ends the open transactions of held partitions: it commits those of the listed producers, and aborts the others.
// It returns once the markers are committed. It follows changes of leader, and may be repeated.
func (s *Service) Finish(ctx context.Context, commit map[ID][]model.ProducerID) error {
	items := make([]item, 0, len(commit))
	for id, producers := range commit {
		items = append(items, item{ID: id, commit: producers})
	}
	_, err := s.askUntilDone(ctx, opFinish, items)
	return err
}

// Ends returns the ends of held partitions once they are committed, and writes nothing. It fails if one has an open
// transaction. It follows changes of leader.
func (s *Service) Ends(ctx context.Context, partitions iter.Seq[ID]) (map[ID]model.Offset, error) {
	var items []item
	for id := range partitions {
		items = append(items, item{ID: id})
	}
	outcomes, err := s.askUntilDone(ctx, opEnds, items)
	if err != nil {
		return nil, err
	}
	ends := make(map[ID]model.Offset, len(items))
	for id, o := range outcomes {
		ends[id] = o.End
	}
	return ends, nil
}

// Cut truncates held partitions at offsets, after their leaders have saved what lies beyond in files. It follows changes of
// leader, and may be repeated. With an error it returns the cuts that were made.
func (s *Service) Cut(ctx context.Context, cuts map[ID]model.Offset) (map[ID]Truncation, error) {
	outcomes, err := s.askUntilDone(ctx, opCut, cutItems(cuts))
	made := make(map[ID]Truncation, len(outcomes))
	for id, o := range outcomes {
		made[id] = Truncation{From: cuts[id], To: max(o.End, cuts[id]), Node: o.node, File: o.file}
	}
	return made, err
}

func cutItems(cuts map[ID]model.Offset) []item {
	items := make([]item, 0, len(cuts))
	for id, offset := range cuts {
		items = append(items, item{ID: id, goal: Goal{End: offset}})
	}
	return items
}

// CheckCuts asks the leaders, once, whether their logs can be cut at the offsets. It returns the reasons of those that cannot,
// or whose leader has not answered.
func (s *Service) CheckCuts(ctx context.Context, cuts map[ID]model.Offset) map[ID]string {
	return s.askOnce(ctx, opCheckCut, cuts)
}

// CheckReversal is CheckCuts for logs that are to follow their promoted mirror from the offsets on.
func (s *Service) CheckReversal(ctx context.Context, cuts map[ID]model.Offset) map[ID]string {
	return s.askOnce(ctx, opCheckReversal, cuts)
}

func (s *Service) askOnce(ctx context.Context, op operation, cuts map[ID]model.Offset) map[ID]string {
	items, reasons := cutItems(cuts), make(map[ID]string)
	for i, o := range s.askLeaders(ctx, s.Relay.Image(), op, items) {
		if o.verdict != done {
			reasons[items[i].ID] = o.Error
		}
	}
	return reasons
}

// askUntilDone repeats a request for the items that are not done, and returns the outcomes of those that are.
func (s *Service) askUntilDone(ctx context.Context, op operation, items []item) (outcomes map[ID]outcome, err error) {
	outcomes = make(map[ID]outcome, len(items))
	s.Relay.Retry(ctx, func(image *meta.Image) bool {
		var open []item
		hopeless := false
		err = nil
		for i, o := range s.askLeaders(ctx, image, op, items) {
			if o.verdict == done {
				outcomes[items[i].ID] = o
				continue
			}
			if err == nil || o.verdict == refused && !hopeless {
				err = fmt.Errorf("%s: %s", nameIn(image, items[i].ID), o.Error)
			}
			open, hopeless = append(open, items[i]), hopeless || o.verdict == refused
		}
		items = open
		return err == nil || hopeless
	})
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", err, ctx.Err())
	}
	return outcomes, err
}

func nameIn(image *meta.Image, id ID) string {
	if topic := image.Topics.ByID(id.Topic); topic != nil {
		return model.TopicPartition{Topic: topic.Name, Partition: id.Partition}.String()
	}
	return fmt.Sprintf("partition %d of the topic with the id %s", id.Partition, id.Topic)
}

// askLeaders asks all leaders at once, and returns an outcome for each item.
func (s *Service) askLeaders(ctx context.Context, image *meta.Image, op operation, items []item) []outcome {
	outcomes := make([]outcome, len(items))
	places := make(map[model.NodeID][]int)
	for i, it := range items {
		switch leader := relay.TargetIn(image, it.Topic, it.Partition).Leader; {
		case image.Topics.ByID(it.Topic) == nil:
			outcomes[i] = refusal("its topic does not exist here")
		case leader == model.NoNode:
			outcomes[i].State = unled("it has no leader")
		default:
			places[leader] = append(places[leader], i)
		}
	}
	var calls sync.WaitGroup
	for node, own := range places {
		calls.Go(func() {
			c := call{node, request{op: op, index: image.Index}}
			for _, i := range own {
				c.items = append(c.items, items[i])
			}
			answer, err := s.ask(ctx, &c)
			for n, i := range own {
				if err != nil {
					outcomes[i].State = unled(fmt.Sprintf("its leader, node %d, has not answered: %v", node, err))
				} else {
					outcomes[i] = answer[n]
					outcomes[i].node = node
				}
			}
		})
	}
	calls.Wait()
	return outcomes
}

// call is a request and its receiver.
type call struct {
	node model.NodeID
	request
}

// Replaced reports whether one of the partitions has another leader in image.
func (c *call) Replaced(image *meta.Image) bool {
	return slices.ContainsFunc(c.items, func(it item) bool { return relay.TargetIn(image, it.Topic, it.Partition).Leader != c.node })
}

func (s *Service) ask(ctx context.Context, c *call) ([]outcome, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer relay.CancelWhenReplaced(ctx, cancel, s.Relay, c).Stop()
	if c.node == s.Relay.Node {
		return s.serve(ctx, &c.request)
	}
	body, err := s.Relay.Send(ctx, model.Protocol4, c.node, membership.KindMirrorLeaders, c.encode())
	if err != nil {
		return nil, err
	}
	return decodeAnswer(body, len(c.items))
}
