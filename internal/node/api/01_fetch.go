package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/quota"
)

// Fetch (key 1), v4–v18.
//
// Behaviour: waits until there are min.bytes, a partition has an error, max.wait has passed, or the node stops. The first
// partition with data returns at least one batch, whatever its size (KIP-74). Records are returned up to the last stable offset
// under read_committed, else up to the high watermark.
//
// Records from the object store are returned as soon as some have been downloaded. A fetch that has no other records waits for
// the download for at least remote.fetch.max.wait.ms, and reports a failing store only after that time. Such a response has a
// throttle time of at least 1 ms, unlike in Kafka.
// Versions: v5 log start; v7 sessions (KIP-227); v9 leader epoch (KIP-320); v11 rack (KIP-392); v12 flexible, last fetched epoch
// and divergence (KIP-595); v13 topic ids (KIP-516); v16 leader hints (KIP-951). Every node gives leader hints, even a node that
// has no replica of the partition. Batches without records are left out (fetch_empty.go).
// Divergence: the replica id in a request is ignored, because chronik's replicas do not use this API. A client that claims to be
// a replica is treated as a consumer. chronik may slow down reads from the disk to protect producers, unless the request has the
// tagged field 10021 (docs/adr/0021).

// fetchResult is one partition of a fetch's answer.
type fetchResult struct {
	partition *fetchPartition
	resp      kmsg.FetchResponseTopicPartition
	lent      *storage.FileRecords // its records, if they are sent from a file and are not in resp
	storeErr  error                // why the object store cannot be read
	diverging bool
	omitted   bool // from an incremental response
}

// recordBytes returns the size of the partition's records.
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
		f := h.newFetch(req, r)
		_, f.hurries = wire.Tagged(&r.UnknownTags, extension.UnpacedFetchTag)
		// The records stay reserved until the client has read them. Otherwise a client that fetches and does not read
		// would make room for ever more.
		req.OnWritten = f.onWritten
		resp, lent, err := f.run(ctx)
		if err != nil {
			return nil, err
		}
		dst = appendFetchResponse(req.Grow(dst, f.overhead()), req, resp, lent)
		took := h.observeLatency(req)
		if f.bytes > 0 {
			h.fetchWork.Observe(int64(took - f.idled))
		}
		return dst, nil
	}, nil
}

// run reads the records and builds the response. The records are in the fetch's buffers, or in the returned file
// ranges.
func (f *fetch) run(ctx context.Context) (*kmsg.FetchResponse, fileRecords, error) {
	plan, err := f.handler.sessions.begin(f.request, f.req.Conn.Principal, time.Now())
	if err != nil {
		resp := kmsg.NewPtrFetchResponse()
		resp.ErrorCode = wireCode(err)
		return resp, nil, nil
	}
	defer f.handler.sessions.end(plan)
	c := f.handler.newCall(f.req)
	if !c.limitFetch(&f.request.MaxBytes) {
		return c.throttledFetch(plan), nil, nil
	}
	f.partitions = &plan.session.partitions
	c.lookUpTargets(plan, f.request)
	f.rack = f.handler.clientRack(f.req.Conn, f.request.Rack)
	f.cold = coldReaderOf(f.req)
	f.cold.Begin(f)
	err = f.poll(ctx)
	endColdReads(f.req, f.cold)
	if err != nil {
		return nil, nil, err
	}
	f.reportStoreErrors()
	f.count()
	f.handler.Traffic.Add(Fetched, f.rack, f.bytes)
	resp, lent := f.response(plan)
	c.charge(quota.ConsumerByteRate, float64(f.bytes))
	resp.ThrottleMillis = throttleMillis(f.req)
	if f.needsStore() { // or a client may conclude that compaction has left no record, and skip the rest
		resp.ThrottleMillis = max(resp.ThrottleMillis, 1)
	}
	return resp, lent, nil
}

// overhead estimates the size of the response without the records that are inserted. A larger response is rare, and only costs a copy.
func (f *fetch) overhead() int {
	const each, once = 192, 4 << 10
	return once + each*len(f.results) + min(f.bytes, copiedRecordBytesMax)
}

// response builds the response from the results that the fetch session has to send.
func (f *fetch) response(plan fetchPlan) (*kmsg.FetchResponse, fileRecords) {
	h := f.handler
	resp := &f.resp
	f.respPartitions = slices.Grow(f.respPartitions, len(f.results))
	resp.SessionID = plan.sessionID
	var leaders []int32
	h.sessions.finish(plan, f.results)
	for i := range f.results {
		result := &f.results[i]
		if result.omitted {
			continue
		}
		f.addToResponse(result)
		if hint := result.resp.CurrentLeader.LeaderID; hint >= 0 {
			leaders = append(leaders, hint)
		}
	}
	for _, l := range h.leaderEndpoints(f.req.Conn, leaders) {
		b := kmsg.NewFetchResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = int32(l.node), l.endpoint.Host, int32(l.endpoint.Port), l.rack
		resp.Brokers = append(resp.Brokers, b)
	}
	return resp, f.lent
}

// fetch is one fetch in progress.
type fetch struct {
	recordBuffers
	handler     *Handler
	request     *kmsg.FetchRequest
	rack        string // the consumer's; see clientRack
	habits      habits
	partitions  *fetchSet
	results     []fetchResult // of the partitions that are active
	cold        *storage.ColdReader
	bytes       int
	share       int                      // how much of the record budget it may still take
	urgent      bool                     // a partition has an error, diverges, or has records from the store: answer now
	awaitsStore bool                     // a partition's records are being downloaded, or that has failed
	growBuffer  func([]byte, int) []byte // recordBuffers.grow, which would be allocated for each read
	hurries     bool                     // the request has extension.UnpacedFetchTag
	idles       bool                     // it waits for new records, and not for the object store
	idled       time.Duration            // from its arrival until that wait last ended
	onWritten   func()                   // finish, allocated once like growBuffer

	emptyRuns map[*fetchPartition]emptyRun // nil in most fetches

	resp           kmsg.FetchResponse
	respPartitions []kmsg.FetchResponseTopicPartition // of all topics in resp
	lent           fileRecords                        // for each of respPartitions
}

// poll reads until there is enough to answer.
func (f *fetch) poll(ctx context.Context) error {
	if err := f.read(ctx); err != nil || f.enough() || f.partitions.len() == 0 {
		return err
	}
	f.partitions.startWatching()
	wait := longPoll{watch: f.partitions.watch, waitMillis: f.request.MaxWaitMillis, stopping: f.handler.Stopping.Done()}
	f.idles = !f.needsStore()
	if f.needsStore() {
		wait.waitMillis = f.handler.storeWaitMillis(wait.waitMillis)
	}
	return wait.run(ctx, f.readAgain)
}

func (f *fetch) readAgain(ctx context.Context, last bool) (done bool, err error) {
	if f.idles {
		f.idled = time.Since(f.req.Received)
	}
	if err := f.read(ctx); err != nil || last || f.enough() {
		return true, err
	}
	f.discard() // a waiting fetch must hold no memory
	return false, nil
}

func (f *fetch) enough() bool {
	return f.urgent || !f.needsStore() && (f.request.MaxWaitMillis <= 0 || f.bytes >= int(f.request.MinBytes))
}

// needsStore reports whether the response would be empty only because the object store has not delivered. The client would
// ask again at once.
func (f *fetch) needsStore() bool { return f.awaitsStore && f.bytes == 0 }

// reportStoreErrors tells the client of a failing store if there are no records. An error next to records would have it
// refresh its metadata, or pause, at every fetch.
func (f *fetch) reportStoreErrors() {
	if !f.needsStore() {
		return
	}
	for i := range f.results {
		if r := &f.results[i]; r.storeErr != nil {
			f.setError(&r.resp, r.partition, r.storeErr)
		}
	}
}

func (f *fetch) releaseLent() {
	for i := range f.results {
		if lent := f.results[i].lent; lent != nil {
			f.results[i].lent = nil
			lent.Release()
		}
	}
}

// count adds the fetch to the topics' counters. Every partition of the session counts as a request.
func (f *fetch) count() {
	for c, partitions := range f.partitions.idleByTopic {
		c.fetchRequests.Add(int64(partitions))
	}
	for i := range f.results {
		c, resp := f.results[i].partition.counts, &f.results[i].resp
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

// discard releases what was read.
func (f *fetch) discard() {
	f.release()
	f.releaseLent()
	clear(f.results)
	f.results, f.bytes, f.urgent, f.awaitsStore = f.results[:0], 0, false, false
}

// read makes one pass over the partitions that are active.
func (f *fetch) read(ctx context.Context) error {
	f.discard()
	left := min(int(f.request.MaxBytes), f.handler.FetchBytesMax)
	f.share = f.room()
	if !f.handler.Partitions.Serving() {
		f.partitions.activateAll()
	}
	f.partitions.collectChanges()
	f.results = slices.Grow(f.results, len(f.partitions.active))
	for _, p := range f.partitions.active {
		if f.cold.PausedEnough() && f.bytes >= max(int(f.request.MinBytes), 1) {
			left = f.bytes
		}
		result, err := f.readPartition(ctx, p, left-f.bytes)
		if err != nil {
			return err
		}
		f.results = append(f.results, result)
	}
	return nil
}

func (f *fetch) readPartition(ctx context.Context, t *fetchPartition, left int) (fetchResult, error) {
	p := &t.params
	result := fetchResult{partition: t, resp: kmsg.NewFetchResponseTopicPartition()}
	out := &result.resp
	out.Partition, out.HighWatermark, out.LastStableOffset, out.LogStartOffset = p.Partition, -1, -1, -1
	out.PreferredReadReplica = -1
	out.RecordBatches = []byte{} // never null, as in Kafka: not every client expects that
	if t.err != nil {
		f.urgent = true
		f.setError(out, t, t.err)
		return result, nil //nolint:nilerr // the error is in the response
	}
	if t.caughtUp {
		setOffsets(out, t.offsets)
		return result, nil
	}
	f.partitions.maybeWatch(t)
	if preferred, ok := f.preferredReplica(t); ok {
		out.PreferredReadReplica = int32(preferred)
		setOffsets(out, t.local.Offsets())
		f.urgent = true
		return result, nil
	}
	read, refused, err := f.readRecords(ctx, t, min(int(p.PartitionMaxBytes), left))
	if err != nil {
		return result, err
	}
	switch {
	case refused == nil:
		f.urgent = f.urgent || read.Remote && hasRecords(read.Batches)
	case errors.Is(refused, partition.ErrRemotePending):
		f.awaitsStore = true
	case errors.Is(refused, partition.ErrRemoteFailed):
		f.awaitsStore, result.storeErr = true, refused
	default:
		f.urgent = true
		f.setError(out, t, refused)
		return result, nil
	}
	result.lent = read.FileRecords
	setOffsets(out, read.Offsets)
	t.offsets = read.Offsets
	t.caughtUp = t.watched && read.Diverging == nil && model.Offset(p.FetchOffset) >= read.Bound(f.isolation())
	t.atLogEnd = t.atLogEnd || t.caughtUp
	if len(read.Batches) > 0 {
		out.RecordBatches = read.Batches
	}
	if result.lent != nil || hasRecords(read.Batches) || f.habits.readsRawLog {
		f.bytes += result.recordBytes()
	} else if len(read.Batches) > 0 {
		// An empty batch does not end the wait, or a client that does not move past it would fetch without a pause. It is copied,
		// since a fetch without bytes may release its buffers.
		out.RecordBatches = bytes.Clone(read.Batches)
	}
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

func setOffsets(out *kmsg.FetchResponseTopicPartition, o partition.Offsets) {
	out.HighWatermark, out.LastStableOffset, out.LogStartOffset = int64(o.HighWatermark), int64(o.LastStable), int64(o.Start)
}

func (f *fetch) isolation() partition.Isolation {
	return partition.Isolation(f.request.IsolationLevel & 1)
}

// readRecords reads up to want bytes, or returns their range in a file for sendfile. refused is an error for the
// client.
func (f *fetch) readRecords(ctx context.Context, t *fetchPartition, want int) (read partition.ReadResult, refused, err error) {
	from, p, first := t.local, &t.params, f.bytes == 0
	asked := partition.Read{
		From: model.Offset(p.FetchOffset), MaxBytes: want, MinOneBatch: first,
		Isolation: f.isolation(), AnyReplica: f.request.Version >= 11,
		Epoch: model.LeaderEpoch(p.CurrentLeaderEpoch), LastEpoch: model.LeaderEpoch(p.LastFetchedEpoch),
		Grow: f.growBuffer,
	}
	epoch := from.State().LeaderEpoch
	if run, found := f.emptyRuns[t]; found && run.epoch == epoch {
		asked.From, asked.LastEpoch = run.end, model.NoLeaderEpoch
	}
	if t.atLogEnd {
		if read, found := from.ReadBuffered(asked, f.readMemory); found && f.removeEmptyBatches(&read) == model.NoOffset {
			return read, nil, nil
		}
	}
	if f.req.SendsFiles() {
		if read, lent := from.ReadFileRecords(asked); lent {
			return read, nil, nil
		}
	}
	if asked.MaxBytes, err = f.reserve(ctx, min(want, f.share), first); err != nil {
		return read, nil, err
	}
	asked.Urgent, asked.Reader = f.hurries, f.cold
	for {
		read, refused = from.Read(asked)
		if f.lacking > 0 {
			if err := f.awaitLacking(ctx); err != nil {
				return read, nil, err
			}
			asked.Buffer = nil // it has been released
			continue
		}
		again := f.removeEmptyBatches(&read)
		if again == model.NoOffset {
			break
		}
		if f.emptyRuns == nil {
			f.emptyRuns = make(map[*fetchPartition]emptyRun)
		}
		f.emptyRuns[t] = emptyRun{again, epoch}
		asked.From, asked.LastEpoch, asked.Buffer = again, model.NoLeaderEpoch, read.Batches
	}
	f.releaseUnused(len(read.Batches))
	f.share -= len(read.Batches)
	if read.Cold && !f.hurries {
		from.PaceSending(f.cold, len(read.Batches))
	}
	return read, refused, nil
}

// readMemory returns memory for records from a log's write buffer, or nil if the budget has none to spare.
func (f *fetch) readMemory(bytes int) []byte {
	if bytes > f.share {
		return nil
	}
	buffer := f.tryBuffer(bytes)
	f.share -= cap(buffer)
	return buffer
}

// setError sets a partition's error code, with a leader hint if another node leads it.
func (f *fetch) setError(out *kmsg.FetchResponseTopicPartition, t *fetchPartition, err error) {
	code := readCode(err)
	if code == kerr.KafkaStorageError && f.request.Version < fetchSinceStorageError {
		code = kerr.NotLeaderForPartition
	}
	if outOfRange, ok := errors.AsType[*partition.OffsetOutOfRangeError](err); ok {
		out.LogStartOffset = int64(outOfRange.Start)
		// A consumer that was not redirected takes this follower for the leader. It would reset an offset that the leader may have.
		if outOfRange.Asked >= outOfRange.Start && !f.mayBeRedirected() && t.local.CheckLeader(model.NoLeaderEpoch) != nil {
			code = kerr.NotLeaderForPartition
		}
	}
	out.ErrorCode = code.Code
	if code != kerr.NotLeaderForPartition && code != kerr.FencedLeaderEpoch || f.request.Version < fetchSinceLeaderHints {
		return
	}
	if hint, ok := f.handler.leaderHint(t.name); ok && f.handler.isOtherNode(hint) {
		out.CurrentLeader.LeaderID = int32(hint.leader)
		out.CurrentLeader.LeaderEpoch = int32(hint.epoch)
	}
}

// addToResponse adds a partition to its topic, which is the last one unless the
// order of the session alternates between topics.
func (f *fetch) addToResponse(r *fetchResult) {
	resp, key := &f.resp, r.partition.key
	if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != key.topic || resp.Topics[n-1].TopicID != key.id {
		t := kmsg.NewFetchResponseTopic()
		t.Topic, t.TopicID = key.topic, key.id
		resp.Topics = append(resp.Topics, t)
	}
	t := &resp.Topics[len(resp.Topics)-1]
	f.respPartitions, f.lent = append(f.respPartitions, r.resp), append(f.lent, r.lent)
	t.Partitions = f.respPartitions[len(f.respPartitions)-len(t.Partitions)-1:]
}
