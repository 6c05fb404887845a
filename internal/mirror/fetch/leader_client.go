package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file is the sending side of the requests from the active controller to the leaders of mirrored partitions.
// leader_server.go is the receiving side.

// callTimeout limits a call to another node or to the controller, unless the call waits for records.
const callTimeout = 5 * time.Second

// Report returns the states of all partitions of a mirror, including promoted ones. It asks each leader once, and does
// not retry.
func (s *Service) Report(ctx context.Context, mirror string) map[ID]State {
	image := s.Relay.Image()
	var items []item
	for _, topic := range image.Topics.OfMirror(mirror) {
		for p := range topic.Partitions {
			items = append(items, item{ID: ID{topic.ID, model.Partition(p)}})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	states := make(map[ID]State, len(items))
	for id, o := range s.askLeaders(ctx, image, opReport, items) {
		states[id] = o.State
	}
	return states
}

// Await blocks until each partition's high watermark has reached the goal's End. A following partition must also have
// passed the divergence check in the goal's source epoch or a later one.
//
// Await retries across leader changes. It fails when ctx ends, or if a partition cannot reach its goal because it is
// halted, paused or no longer following. The error names one partition and the cause.
func (s *Service) Await(ctx context.Context, goals map[ID]Goal) error {
	_, err := s.askUntilDone(ctx, opAwait, itemsWith(goals, func(it *item, goal Goal) { it.goal = goal }))
	return err
}

// EndTransactions ends the open transactions of held partitions: it commits those of the listed producers, and aborts
// the others. It returns once the markers are committed. It retries across leader changes, and is idempotent.
func (s *Service) EndTransactions(ctx context.Context, commit map[ID][]model.ProducerID) error {
	_, err := s.askUntilDone(ctx, opEndTransactions, itemsWith(commit, func(it *item, ids []model.ProducerID) { it.commit = ids }))
	return err
}

// Ends returns the log end offsets of held partitions, once the logs are fully committed. It fails if a partition has
// an open transaction. It writes nothing, and retries across leader changes.
func (s *Service) Ends(ctx context.Context, partitions iter.Seq[ID]) (map[ID]model.Offset, error) {
	return s.askUntilDone(ctx, opEnds, itemsOf(partitions))
}

// Truncate truncates held partitions to the given offsets. Each leader first saves the removed records to a file, which the
// partition's notice names. It includes the transactions that are open afterwards, but for those of the producers that will
// commit. Truncate retries across leader changes, and is idempotent.
func (s *Service) Truncate(ctx context.Context, offsets map[ID]model.Offset, commit map[ID][]model.ProducerID) error {
	_, err := s.askUntilDone(ctx, opTruncate, cutItems(offsets, commit))
	return err
}

// Save asks each leader in image once to save what Truncate would remove. It returns the files' paths on the leaders.
func (s *Service) Save(ctx context.Context, image *meta.Image, offsets map[ID]model.Offset, commit map[ID][]model.ProducerID) (map[ID]string, error) {
	paths := map[ID]string{}
	for id, o := range s.askLeaders(ctx, image, opSave, cutItems(offsets, commit)) {
		paths[id] = o.detail
		if o.status != statusDone {
			return nil, fmt.Errorf("%s: %s", id.nameIn(image), o.Error)
		}
	}
	return paths, nil
}

// Aborted has the transactions that a cut of a log aborts, although their producers have not. The log commits some after the cut, and
// has no end of the others.
type Aborted struct{ Committed, Undecided []record.Transaction }

// Aborts asks each leader once for the transactions that Truncate would leave open, and that will not commit again. The
// result lacks the partitions whose leaders do not tell.
func (s *Service) Aborts(ctx context.Context, offsets map[ID]model.Offset, commit map[ID][]model.ProducerID) map[ID]Aborted {
	found := map[ID]Aborted{}
	for id, o := range s.askLeaders(ctx, s.Relay.Image(), opCheckAborts, cutItems(offsets, commit)) {
		var transactions Aborted
		if json.Unmarshal([]byte(o.detail), &transactions) == nil {
			found[id] = transactions
		}
	}
	return found
}

func cutItems(offsets map[ID]model.Offset, commit map[ID][]model.ProducerID) []item {
	return itemsWith(offsets, func(it *item, end model.Offset) { it.goal.End, it.commit = end, commit[it.ID] })
}

func itemsOf(partitions iter.Seq[ID]) (items []item) {
	for id := range partitions {
		items = append(items, item{ID: id})
	}
	return items
}

func itemsWith[T any](arguments map[ID]T, set func(*item, T)) []item {
	items := itemsOf(maps.Keys(arguments))
	for i := range items {
		set(&items[i], arguments[items[i].ID])
	}
	return items
}

func setEnd[T model.Offset | model.Timestamp](it *item, end T) { it.goal.End = model.Offset(end) }

// CheckTruncations asks each leader once whether its logs can safely be truncated to the given offsets. It returns a
// reason for each partition that cannot be truncated, or whose leader has not responded.
func (s *Service) CheckTruncations(ctx context.Context, offsets map[ID]model.Offset) map[ID]string {
	return s.askOnce(ctx, opCheckTruncation, itemsWith(offsets, setEnd))
}

// CheckReversal asks each leader once whether its logs can be truncated to the given offsets, and then mirror the
// promoted cluster from there. It returns a reason for each partition that cannot, or whose leader has not responded.
// For the others, LastStable is that after the truncation, and Start where the leader's disk begins.
func (s *Service) CheckReversal(ctx context.Context, offsets map[ID]model.Offset) (states map[ID]State, reasons map[ID]string) {
	states, reasons = map[ID]State{}, map[ID]string{}
	for id, o := range s.askLeaders(ctx, s.Relay.Image(), opCheckReversal, itemsWith(offsets, setEnd)) {
		if o.status != statusDone {
			reasons[id] = o.Error
		} else if o.Led {
			states[id] = o.State
		}
	}
	return states, reasons
}

// CheckNewer asks each leader once whether its logs are empty, or begin with a batch from their given time or later. It
// returns a reason for each other partition, and for those whose leader has not responded.
func (s *Service) CheckNewer(ctx context.Context, since map[ID]model.Timestamp) map[ID]string {
	return s.askOnce(ctx, opCheckNewer, itemsWith(since, setEnd))
}

// CheckNoSchemaIDs asks each leader once whether the newest records of its logs, from the given offsets on, are free of
// schema ids. It returns a reason for each other partition, and for those whose leader has not responded.
func (s *Service) CheckNoSchemaIDs(ctx context.Context, from map[ID]model.Offset) map[ID]string {
	return s.askOnce(ctx, opCheckNoSchemaIDs, itemsWith(from, setEnd))
}

// TransactionalProducers asks each leader once for the transactional producers that its logs remember
// (producer.id.expiration.ms). Where a leader does not name them, the result has model.NoProducerID.
func (s *Service) TransactionalProducers(ctx context.Context, partitions []ID) map[ID][]model.ProducerID {
	found := make(map[ID][]model.ProducerID)
	for id, o := range s.askLeaders(ctx, s.Relay.Image(), opCheckNoTransactions, itemsOf(slices.Values(partitions))) {
		var ids []model.ProducerID
		if o.status != statusDone && json.Unmarshal([]byte(o.detail), &ids) != nil {
			ids = []model.ProducerID{model.NoProducerID}
		}
		found[id] = ids
	}
	return found
}

// askOnce sends a check to the leaders without retrying, and returns the errors of the partitions that have not passed.
func (s *Service) askOnce(ctx context.Context, op operation, items []item) map[ID]string {
	reasons := make(map[ID]string)
	for id, o := range s.askLeaders(ctx, s.Relay.Image(), op, items) {
		if o.status != statusDone {
			reasons[id] = o.Error
		}
	}
	return reasons
}

// askUntilDone retries an operation until all items are done, a leader refuses one, or ctx ends. It returns the
// log ends of the items that are done. The error describes a refused item, or else an unfinished one.
func (s *Service) askUntilDone(ctx context.Context, op operation, items []item) (ends map[ID]model.Offset, err error) {
	ends = make(map[ID]model.Offset, len(items))
	s.Relay.Retry(ctx, func(image *meta.Image) bool {
		err = nil
		for id, o := range s.askLeaders(ctx, image, op, items) {
			if o.status == statusDone {
				ends[id] = o.End
			} else if err == nil || o.status == statusRefused {
				err = fmt.Errorf("%s: %s", id.nameIn(image), o.Error)
			}
			if o.status == statusRefused {
				return true
			}
		}
		items = slices.DeleteFunc(items, func(it item) bool { _, done := ends[it.ID]; return done })
		return err == nil
	})
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", err, ctx.Err())
	}
	return ends, err
}

func (id ID) nameIn(image *meta.Image) string {
	if topic := image.Topics.ByID(id.Topic); topic != nil {
		return model.TopicPartition{Topic: topic.Name, Partition: id.Partition}.String()
	}
	return fmt.Sprintf("partition %d of the topic with the id %s", id.Partition, id.Topic)
}

// askLeaders sends one request to each leader concurrently, and returns an outcome for each item. A request is cancelled as soon
// as one of its partitions gets another leader.
func (s *Service) askLeaders(ctx context.Context, image *meta.Image, op operation, items []item) map[ID]*outcome {
	outcomes := make(map[ID]*outcome, len(items))
	byLeader := make(map[model.NodeID][]item)
	for _, it := range items {
		outcomes[it.ID] = &outcome{State: unknownState("the partition has no leader")}
		if image.Topics.ByID(it.Topic) == nil {
			*outcomes[it.ID] = refusal("the topic does not exist in this cluster")
		} else if leader := relay.TargetIn(image, it.Topic, it.Partition).Leader; leader != model.NoNode {
			byLeader[leader] = append(byLeader[leader], it)
		}
	}
	var calls sync.WaitGroup
	for node, items := range byLeader {
		calls.Go(func() {
			r := &request{op: op, index: image.Index, items: items, leader: node}
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer relay.CancelWhenReplaced(ctx, cancel, s.Relay, r).Stop()
			answer, err := s.peerCall().Send(ctx, node, r)
			for i, it := range items {
				if err != nil {
					outcomes[it.ID].Error = fmt.Sprintf("its leader, node %d, has not answered: %v", node, err)
				} else {
					*outcomes[it.ID] = answer[i]
				}
			}
		})
	}
	calls.Wait()
	return outcomes
}

// Replaced reports whether one of the partitions has another leader in image.
func (r *request) Replaced(image *meta.Image) bool {
	return slices.ContainsFunc(r.items, func(it item) bool {
		return relay.TargetIn(image, it.Topic, it.Partition).Leader != r.leader
	})
}

func (s *Service) peerCall() relay.Call[*request, []outcome] {
	return relay.Call[*request, []outcome]{
		Relay: s.Relay, Kind: membership.KindMirrorLeaders, Serve: s.serve,
		Format: relay.Binary((*request).encode, decodeRequest, encodeResponse,
			func(r *request, body []byte) ([]outcome, error) { return decodeResponse(body, len(r.items)) }),
	}
}

// operation is the type of a request to a leader. The values are part of the wire format.
type operation int8

const (
	opReport operation = iota + 1
	opAwait
	opEndTransactions
	opCheckTruncation
	opTruncate
	opCheckReversal
	opEnds
	opCheckNewer          operation = 20 // the item's End is a timestamp
	opCheckNoTransactions operation = 21
	opCheckNoSchemaIDs    operation = 22
	opSave                operation = 23
	opCheckAborts         operation = 24
)

// request asks a node to run an operation on partitions that it leads. The response has one outcome for each item.
type request struct {
	op     operation
	index  uint64 // of the sender's metadata image; the receiver first waits for that image
	items  []item
	leader model.NodeID // the receiver; it is not sent
}

// item is one partition of a request, with the operation's arguments.
type item struct {
	ID
	goal   Goal               // for opAwait; the others use only End
	commit []model.ProducerID // the producers whose open transactions commit
}

// status says whether a leader has completed an operation on a partition. The values are part of the wire format.
type status int8

const (
	statusRetry   status = iota // not completed yet; State.Error says why
	statusDone                  // completed
	statusRefused               // failed permanently; State.Error says why
)

// outcome is a leader's result for one item.
type outcome struct {
	State
	status status
	detail string // the result of opCheckNoTransactions or opCheckAborts in JSON, or the path of opSave
}

// Numbers are encoded as varints, and strings with a length prefix. A later release may append fields.
//
//	request   int16 0 | operation | index | count
//	          for each item: uuid topic | partition | end | epoch | count | producers
//	response  int16 0 | count
//	          for each outcome: status | led | phase | start | last stable | high watermark | end | source's end |
//	          source's last stable | verified | source's epoch | lag in ms | unused | truncation floor | error | detail
//	          then for each outcome: source's start

func (r *request) encode() []byte {
	w := codec.Value().Varints(int64(r.op), int64(r.index), int64(len(r.items)))
	for _, it := range r.items {
		w = w.UUID(it.Topic).Varints(int64(it.Partition), int64(it.goal.End), int64(it.goal.SourceEpoch), int64(len(it.commit)))
		for _, producer := range it.commit {
			w = w.Varints(int64(producer))
		}
	}
	return w
}

func decodeRequest(body []byte) (*request, error) {
	f := codec.ReadValue(body)
	r := &request{op: operation(f.Varint()), index: uint64(f.Varint())}
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		it := item{
			ID:   ID{f.UUID(), model.Partition(f.Varint())},
			goal: Goal{model.Offset(f.Varint()), model.LeaderEpoch(f.Varint())},
		}
		for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
			it.commit = append(it.commit, model.ProducerID(f.Varint()))
		}
		r.items = append(r.items, it)
	}
	if err := f.Err(); err != nil {
		return nil, fmt.Errorf("read a request about mirrored partitions: %w", err)
	}
	return r, nil
}

func encodeResponse(all []outcome) []byte {
	w := codec.Value().Varints(int64(len(all)))
	for i := range all {
		o := &all[i]
		w = w.Varints(int64(o.status), boolToInt(o.Led), int64(o.Phase),
			int64(o.Start), int64(o.LastStable), int64(o.HighWatermark), int64(o.End),
			int64(o.SourceEnd), int64(o.SourceStable), boolToInt(o.Verified), int64(o.SourceEpoch), o.Lag.Milliseconds(), 0)
		w = w.Varints(int64(o.TruncationFloor)).VarintText(o.Error).VarintText(o.detail)
	}
	for i := range all {
		w = w.Varints(int64(all[i].SourceStart))
	}
	return w
}

func boolToInt(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// decodeResponse decodes a response, which must have exactly one outcome for each of the request's items.
func decodeResponse(body []byte, items int) ([]outcome, error) {
	f := codec.ReadValue(body)
	if f.VarintCount() != items {
		f.Fail(errors.New("the number of partitions differs from the request's"))
	}
	offset := func() model.Offset { return model.Offset(f.Varint()) }
	all := make([]outcome, items)
	for i := range all {
		all[i].status = status(f.Varint())
		all[i].State = State{
			Led: f.Varint() != 0, Phase: model.MirrorPhase(f.Varint()),
			Start: offset(), LastStable: offset(), HighWatermark: offset(), End: offset(),
			SourceEnd: offset(), SourceStable: offset(), Verified: f.Varint() != 0, SourceEpoch: model.LeaderEpoch(f.Varint()),
			Lag: time.Duration(f.Varint()) * time.Millisecond,
		}
		_, all[i].TruncationFloor, all[i].Error, all[i].detail = f.Varint(), offset(), f.VarintText(), f.VarintText()
	}
	for i := range all {
		all[i].SourceStart = offset()
	}
	if err := f.Err(); err != nil {
		return nil, fmt.Errorf("decode the response: %w", err)
	}
	return all, nil
}
