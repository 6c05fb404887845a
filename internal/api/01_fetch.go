package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/quota"
	"github.com/chronik/chronik/internal/server"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/wire"
)

// Fetch (key 1), v4–v18.
//
// Behaviour: waits until there are min.bytes, a partition has an error, max.wait has
// passed, or the node stops. The first partition with data returns at least one batch,
// whatever its size (KIP-74). Records are returned up to the last stable offset under
// read_committed, else up to the high watermark.
// Versions: v5 log start; v7 sessions (KIP-227); v9 leader epoch (KIP-320); v11
// rack (KIP-392); v12 flexible, last fetched epoch and divergence (KIP-595);
// v13 topic ids (KIP-516); v16 node endpoints (KIP-951). The new leader is named
// since v12, by every node, whether it has a replica or not.
// Divergence: a replica id is ignored. chronik's replicas do not fetch by this API, and a
// client that claims to be one gets what a consumer gets. Records are sent from the log's
// files where possible, and else from memory (docs/adr/0014). The tagged field 10021 has records
// from the disk read and sent without pauses (docs/adr/0021).

// fetchResult is one partition of a fetch's answer.
type fetchResult struct {
	partition *fetchPartition
	resp      kmsg.FetchResponseTopicPartition
	lent      *storage.Lent // its records, where they are not in resp
	diverging bool
}

// recordBytes is how much it has of records.
func (r *fetchResult) recordBytes() int {
	if r.lent != nil {
		return int(r.lent.Length)
	}
	return len(r.resp.RecordBatches)
}

func startFetch(h *Handler, _ context.Context, req *server.Request, kreq kmsg.Request) (server.Reply, error) {
	r, ok := kreq.(*kmsg.FetchRequest)
	if !ok {
		return nil, fmt.Errorf("decoded %T for Fetch", kreq)
	}
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		f := &fetch{handler: h, heldRecords: heldRecords{memory: h.memory, req: req}, request: r}
		_, f.hurries = wire.Tagged(&r.UnknownTags, model.HurryTag)
		// The records are counted, and their memory is theirs, until the client has taken
		// them: one that asks and does not read must not make room for more.
		req.OnWritten = func() { f.release(); f.releaseLent() }
		resp, lent, err := f.run(ctx)
		if err != nil {
			return nil, err
		}
		dst = appendFetchResponse(req.Grow(dst, f.overhead()), req, resp, lent)
		h.answered(req)
		return dst, nil
	}, nil
}

// run is the answer; its records are in the fetch's buffers, or lent.
func (f *fetch) run(ctx context.Context) (*kmsg.FetchResponse, lentRecords, error) {
	plan, err := f.handler.sessions.begin(f.request, time.Now())
	if err != nil {
		resp := kmsg.NewPtrFetchResponse()
		resp.ErrorCode = wireCode(err)
		return resp, nil, nil
	}
	c := f.handler.newCall(f.req)
	if !c.limitFetch(&f.request.MaxBytes) {
		return c.throttledFetch(plan), nil, nil
	}
	f.targets = c.fetchTargets(plan)
	if err := f.poll(ctx); err != nil {
		return nil, nil, err
	}
	f.count()
	resp, lent := f.response(plan)
	c.charge(quota.ConsumerByteRate, float64(f.bytes))
	resp.ThrottleMillis = throttleMillis(f.req)
	return resp, lent, nil
}

// overhead is about what an answer takes without the records: more is rare, and only slow.
func (f *fetch) overhead() int {
	const each, once = 192, 4 << 10
	return once + each*len(f.results)
}

// response is what has been read, as the session wants it told.
func (f *fetch) response(plan *fetchPlan) (*kmsg.FetchResponse, lentRecords) {
	h, r := f.handler, f.request
	var lent lentRecords
	resp := kmsg.NewPtrFetchResponse()
	resp.SessionID = plan.sessionID
	var leaders []int32
	for _, result := range h.sessions.finish(plan, f.results) {
		appendFetched(resp, result)
		lent = append(lent, result.lent)
		if hint := result.resp.CurrentLeader.LeaderID; hint >= 0 && r.Version >= 16 {
			leaders = append(leaders, hint)
		}
	}
	for _, l := range h.leaderEndpoints(f.req.Conn, leaders) {
		b := kmsg.NewFetchResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = int32(l.node), l.endpoint.Host, int32(l.endpoint.Port), l.rack
		resp.Brokers = append(resp.Brokers, b)
	}
	return resp, lent
}

// fetch is one fetch in progress.
type fetch struct {
	heldRecords
	handler *Handler
	request *kmsg.FetchRequest
	targets []fetchTarget
	results []fetchResult
	bytes   int
	share   int  // what it may still take of the memory for responses
	urgent  bool // a partition has an error or diverges: answer now
	hurries bool // the request has model.HurryTag
}

// poll reads until there is enough to answer.
func (f *fetch) poll(ctx context.Context) error {
	if err := f.read(ctx); err != nil || f.enough() || len(f.targets) == 0 {
		return err
	}
	wait := waitingRead{watch: partition.NewWatch(), waitMillis: f.request.MaxWaitMillis, stopping: f.handler.Stopping.Done()}
	return wait.run(ctx, len(f.targets), func(i int) *partition.Partition { return f.targets[i].local }, f.readAgain)
}

func (f *fetch) readAgain(ctx context.Context, last bool) (done bool, err error) {
	if err := f.read(ctx); err != nil || last || f.enough() {
		return true, err
	}
	f.discard() // nobody waits while holding memory
	return false, nil
}

func (f *fetch) enough() bool {
	return f.urgent || f.request.MaxWaitMillis <= 0 || f.bytes >= int(f.request.MinBytes)
}

func (f *fetch) releaseLent() {
	for i := range f.results {
		if lent := f.results[i].lent; lent != nil {
			f.results[i].lent = nil
			lent.Release()
		}
	}
}

// count counts what is about to be answered.
func (f *fetch) count() {
	for i := range f.results {
		c, resp := f.targets[i].counts, &f.results[i].resp
		if c == nil {
			continue
		}
		c.fetchRequests.Add(1)
		c.bytesOut.Add(int64(f.results[i].recordBytes()))
		if code, _ := errors.AsType[*kerr.Error](kerr.ErrorForCode(resp.ErrorCode)); isFailure(code) {
			c.fetchFailures.Add(1)
		}
	}
}

// discard gives up what was read.
func (f *fetch) discard() {
	f.release()
	f.releaseLent()
	clear(f.results)
	f.results, f.bytes, f.urgent = f.results[:0], 0, false
	f.req.GiveWay = nil
}

// read makes one pass over the partitions.
func (f *fetch) read(ctx context.Context) error {
	f.discard()
	left := min(int(f.request.MaxBytes), f.handler.FetchBytesMax)
	f.share = f.handler.memory.share()
	for i := range f.targets {
		result, err := f.readPartition(ctx, &f.targets[i], left-f.bytes)
		if err != nil {
			return err
		}
		f.results = append(f.results, result)
	}
	return nil
}

func (f *fetch) readPartition(ctx context.Context, t *fetchTarget, left int) (fetchResult, error) {
	p := t.asked.params
	result := fetchResult{partition: t.asked, resp: kmsg.NewFetchResponseTopicPartition()}
	out := &result.resp
	out.Partition, out.HighWatermark, out.LastStableOffset, out.LogStartOffset = p.Partition, -1, -1, -1
	out.PreferredReadReplica = -1
	out.RecordBatches = []byte{} // never null, as in Kafka: not every client expects that
	if t.err != nil {
		f.urgent = true
		f.refuse(out, t, t.err)
		return result, nil //nolint:nilerr // the client is told
	}
	if preferred, ok := f.preferredReplica(t); ok {
		out.PreferredReadReplica = int32(preferred)
		f.urgent = true
		return result, nil
	}
	read, refused, err := f.readRecords(ctx, t.local, p, min(int(p.PartitionMaxBytes), left))
	if err != nil {
		return result, err
	}
	if refused != nil {
		f.urgent = true
		f.refuse(out, t, refused)
		return result, nil
	}
	result.lent = read.Lent
	out.HighWatermark, out.LastStableOffset = int64(read.HighWatermark), int64(read.LastStable)
	out.LogStartOffset = int64(read.Start)
	if len(read.Batches) > 0 {
		out.RecordBatches = read.Batches
	}
	f.bytes += result.recordBytes()
	for _, a := range read.Aborted {
		aborted := kmsg.NewFetchResponseTopicPartitionAbortedTransaction()
		aborted.ProducerID, aborted.FirstOffset = int64(a.ProducerID), int64(a.FirstOffset)
		out.AbortedTransactions = append(out.AbortedTransactions, aborted)
	}
	if read.Diverging != nil {
		result.diverging, f.urgent = true, true
		out.DivergingEpoch.Epoch = int32(read.Diverging.Epoch)
		out.DivergingEpoch.EndOffset = int64(read.Diverging.EndOffset)
	}
	return result, nil
}

// readRecords reads up to want bytes, or has them lent. refused is for the client.
func (f *fetch) readRecords(ctx context.Context, from *partition.Partition, p kmsg.FetchRequestTopicPartition, want int) (read partition.ReadResult, refused, err error) {
	first := f.bytes == 0
	asked := partition.Read{
		From: model.Offset(p.FetchOffset), MaxBytes: want, MinOneBatch: first,
		Isolation: partition.Isolation(f.request.IsolationLevel & 1), AnyReplica: f.request.Version >= 11,
		Epoch: model.LeaderEpoch(p.CurrentLeaderEpoch), LastEpoch: model.LeaderEpoch(p.LastFetchedEpoch),
		Grow: f.grow,
	}
	if f.req.SendsFiles() {
		if read, lent := from.Lend(asked); lent {
			return read, nil, nil
		}
	}
	if asked.MaxBytes, err = f.reserve(ctx, min(want, f.share), first); err != nil {
		return read, nil, err
	}
	asked.Hurries = f.hurries
	read, refused = from.Read(asked)
	f.settle(asked.MaxBytes, len(read.Batches))
	f.share -= len(read.Batches)
	if read.Cold && !f.hurries { // of several log directories that of the last one counts
		f.req.GiveWay = from.GiveWay
	}
	return read, refused, nil
}

// preferredReplica is the replica in sync in the consumer's rack, where this node
// leads and is in another (KIP-392, as Kafka's RackAwareReplicaSelector).
func (f *fetch) preferredReplica(t *fetchTarget) (model.NodeID, bool) {
	h := f.handler
	if !h.RackAware || f.request.Rack == "" || t.local.CheckLeader(model.NoLeaderEpoch) != nil {
		return 0, false
	}
	brokers := h.Image().Brokers
	there := func(node model.NodeID) bool {
		b := brokers.ByID(node)
		return b != nil && !b.Fenced && b.Rack == f.request.Rack
	}
	if there(h.Node) {
		return 0, false
	}
	isr := t.local.State().ISR
	if i := slices.IndexFunc(isr, there); i >= 0 {
		return isr[i], true
	}
	return 0, false
}

// refuse tells the client why there is nothing, and who leads where this node does not.
func (f *fetch) refuse(out *kmsg.FetchResponseTopicPartition, t *fetchTarget, err error) {
	code := codeOf(err)
	out.ErrorCode = code.Code
	var outOfRange *partition.OffsetOutOfRangeError
	if errors.As(err, &outOfRange) {
		out.LogStartOffset = int64(outOfRange.Start)
	}
	if code != kerr.NotLeaderForPartition && code != kerr.FencedLeaderEpoch || f.request.Version < 12 {
		return
	}
	if hint, ok := f.handler.leaderHint(t.name); ok && f.handler.namesOther(hint) {
		out.CurrentLeader.LeaderID = int32(hint.leader)
		out.CurrentLeader.LeaderEpoch = int32(hint.epoch)
	}
}

// appendFetched adds a partition to its topic, which is the last one unless the
// order of the session alternates between topics.
func appendFetched(resp *kmsg.FetchResponse, r fetchResult) {
	key := r.partition.key
	if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != key.topic || resp.Topics[n-1].TopicID != key.id {
		t := kmsg.NewFetchResponseTopic()
		t.Topic, t.TopicID = key.topic, key.id
		resp.Topics = append(resp.Topics, t)
	}
	t := &resp.Topics[len(resp.Topics)-1]
	t.Partitions = append(t.Partitions, r.resp)
}
