package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/quota"
)

// Produce (key 0), v3–v13.
//
// Behaviour: appends batches in the order of their arrival, before the node reads the connection's next request. The response
// waits for the replicas that acks asks for. If the request's timeout ends first, the error is REQUEST_TIMED_OUT, and the records
// may have been stored nevertheless. A topic can have its records checked against the schema registry first (produce_schemas.go).
// Versions: v7 zstd; v8 record errors and message (KIP-467); v9 flexible; v10 leader hints (KIP-951); v12 transactions without
// AddPartitionsToTxn (KIP-890); v13 topic ids (KIP-516).
// Divergence: acks=-1 waits until a quorum of the in-sync replicas (ISR) has fsynced the batch. Kafka waits for all in-sync
// replicas, but not for an fsync. acks=1 waits for the leader's fsync. A node that is cut off from the other nodes resets the
// connection in place of NOT_LEADER_OR_FOLLOWER, unless it has stored a part of the request.
//
// A transaction's first batch in a partition waits until the transaction coordinator has verified that the partition belongs to
// the transaction (KIP-890). Later requests on the same connection wait too. From v12 on, this check also adds the partition to
// the transaction.

// produceTimeoutMinMillis is the shortest wait for an acknowledgement. In Kafka a timeout of 0 is enough if no follower
// is waited for; here even a single replica waits for its fsync.
const produceTimeoutMinMillis = 1000

// produceSinceStorageError is the first version whose clients know KAFKA_STORAGE_ERROR.
const produceSinceStorageError = 4

// produceAppend is one partition of a produce request after its first stage.
type produceAppend struct {
	resp    *kmsg.ProduceResponseTopicPartition
	name    model.TopicPartition
	counts  *topicCounts // nil where there is no such topic
	pending partition.Pending
	err     error
}

func startProduce(h *Handler, ctx context.Context, req *server.Request, kreq kmsg.Request) (server.Reply, error) {
	r, ok := kreq.(*kmsg.ProduceRequest)
	if !ok {
		return nil, fmt.Errorf("decoded %T for Produce", kreq)
	}
	p := h.produceStates.get()
	c := h.newCall(req)
	c.charge(quota.ProducerByteRate, float64(len(req.Body)))
	h.appendBatches(ctx, c, r, p)
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		dst, err := h.finishProduce(ctx, req, r, p, dst)
		h.produceStates.put(p)
		if err == nil {
			h.observeLatency(req)
		}
		return dst, err
	}, nil
}

// withProducedPartitions fetches newer metadata (an image) if the request names a partition that this node does not know.
// Another node may have told the client of it before this node has learned that it leads it. The client would retry much later,
// and with acks=0 it would lose its records. So the request waits, and with it the later requests on its connection.
func (c call) withProducedPartitions(ctx context.Context, r *kmsg.ProduceRequest) call {
	return c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool {
		topic, err := c.topicByNameOrID(13, r.Topics[i].Topic, r.Topics[i].TopicID)
		if err != nil {
			return false
		}
		for j := range r.Topics[i].Partitions {
			if int(r.Topics[i].Partitions[j].Partition) >= len(topic.Partitions) {
				return false
			}
		}
		return true
	})
}

// appendBatches is the first stage of Produce: it appends each partition's batch to its log, and waits for no disk or follower.
// It runs on the connection's reader, so batches reach a log in the order in which the client sent them. The reader then goes on to
// the next request, while the second stage, finishProduce, waits on the connection's writer. So the requests that a client has in
// flight share fsyncs.
func (h *Handler) appendBatches(ctx context.Context, c call, r *kmsg.ProduceRequest, to *produceState) {
	c = c.withProducedPartitions(ctx, r)
	now := model.TimestampOf(time.Now())
	asked := false // whether this request has caught up with the active controller
	var first []unverifiedBatch
	rack := h.clientRack(c.Conn, "")
	to.reset(r)
	defer to.push.Send()
	for i := range r.Topics {
		t := &r.Topics[i]
		topic, err := c.topicByNameOrID(13, t.Topic, t.TopicID)
		if err == nil {
			err = h.checkWritable(topic)
		}
		var counts *topicCounts
		if topic != nil {
			counts = h.topics.of(topic.ID)
			counts.produceRequests.Add(int64(len(t.Partitions)))
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			out := &to.resp.Topics[i].Partitions[j]
			out.Partition, out.BaseOffset, out.LogAppendTime, out.LogStartOffset = p.Partition, -1, -1, -1
			h.Traffic.Add(Produced, rack, len(p.Records))
			a := produceAppend{resp: out, counts: counts, err: err}
			where := destination{c.Conn.Principal.Name, t.Topic, t.TopicID, p.Partition}
			if err == nil {
				how := partition.Append{Now: now, EarlierRefused: h.refused.hasEarlier(where, p.Records, now), Push: &to.push}
				a.name = topicPartition(topic.Name, p.Partition)
				a.pending, a.err = c.appendPartition(ctx, r, a.name, p.Records, how)
				if errors.Is(a.err, partition.ErrNotLeader) && !asked {
					// The client may know of this node's leadership before this node does.
					asked = true
					to.push.Send()
					h.committedImage(ctx)
					a.pending, a.err = c.appendPartition(ctx, r, a.name, p.Records, how)
				}
				a.count(len(p.Records))
			}
			if token, unverified := verificationToken(a.err); unverified {
				first = append(first, unverifiedBatch{at: len(to.appends), to: where, records: p.Records, token: token})
			} else {
				h.refused.note(where, p.Records, a.err, now)
			}
			p.Records = nil // they are in the log, so the waiting request need not hold them
			to.appends = append(to.appends, a)
		}
	}
	if len(first) > 0 {
		c.verifyAndAppend(ctx, r, to, first, now)
	}
	for _, b := range first {
		h.refused.note(b.to, b.records, to.appends[b.at].err, now)
	}
}

// count adds an appended batch to the topic's counters. A duplicate is not counted again.
func (a *produceAppend) count(bytes int) {
	if a.err != nil || a.pending.Duplicate {
		return
	}
	a.counts.bytesIn.Add(int64(bytes))
	a.counts.messagesIn.Add(int64(a.pending.EndOffset - a.pending.BaseOffset))
}

func (c call) appendPartition(
	ctx context.Context, r *kmsg.ProduceRequest, name model.TopicPartition, records []byte, a partition.Append,
) (partition.Pending, error) {
	acks := partition.Acks(r.Acks)
	if acks != partition.AcksNone && acks != partition.AcksLeader && acks != partition.AcksAll {
		return partition.Pending{}, wire.Errorf(kerr.InvalidRequiredAcks, "acks is %d; it may be 0, 1 or -1", r.Acks)
	}
	p, err := c.localPartition(name)
	if err != nil {
		return partition.Pending{}, err
	}
	if err := checkProducedBatch(r.Version, records); err != nil {
		c.h.noteOldRecords(c.Request, records)
		return partition.Pending{}, err
	}
	if err := p.Full(); err != nil {
		return partition.Pending{}, err
	}
	values := p.Values()
	if values == nil { // no image has been applied to it yet
		return partition.Pending{}, partition.ErrNotLeader
	}
	if bytes := workBytes(records, values); bytes > uncountedWorkBytes {
		a.Push.Send() // the request's earlier batches need not wait for the memory
		release, err := c.reserveWork(ctx, bytes)
		if err != nil {
			return partition.Pending{}, err
		}
		defer release()
	}
	if values.Validation.Enabled() && a.Verified == (producers.Verified{}) { // a verified batch has been here before
		if err := c.checkSchemas(ctx, p, name.Topic, records, a.Push); err != nil {
			return partition.Pending{}, err
		}
	}
	a.Origin, a.Acks, a.Epoch = producers.FromClient, acks, model.NoLeaderEpoch
	a.User, a.Numbering = &c.Conn.Principal, habitsOf(c.Request).numbering
	return p.Append(records, a)
}

// checkProducedBatch validates what the Produce version requires of the records. The log checks the rest.
func checkProducedBatch(version int16, records []byte) error {
	batch, rest, err := record.Split(records)
	switch {
	case errors.Is(err, record.ErrTruncated), errors.Is(err, record.ErrUnsupportedMagic):
		// Kafka's code for a partition that is not one batch of magic 2.
		return wire.Errorf(kerr.InvalidRecord, "%s", err)
	case err != nil:
		return err
	case len(rest) != 0:
		return wire.Errorf(kerr.InvalidRecord, "a partition of a produce request holds exactly one record batch")
	case batch.Attributes().Codec() == record.CodecZstd && version < 7:
		return wire.Errorf(kerr.UnsupportedCompressionType, "zstd needs Produce version 7 or above")
	}
	return nil
}

// finishProduce is the second stage of Produce: it waits for the acknowledgements, and encodes the response.
func (h *Handler) finishProduce(
	ctx context.Context, req *server.Request, r *kmsg.ProduceRequest, p *produceState, dst []byte,
) ([]byte, error) {
	if err := h.awaitAcks(ctx, r, p.appends); err != nil {
		return nil, err
	}
	var leaders []int32
	failed := false
	for i := range p.appends {
		a := &p.appends[i]
		if a.err != nil {
			failed = true
			if codeOf(a.err) == kerr.NotLeaderForPartition {
				// The client might ask only this node, which names itself, for ever. But a reset would lose acknowledgements.
				if !slices.ContainsFunc(p.appends, func(a produceAppend) bool { return a.err == nil }) && h.OutOfTouch() {
					return nil, errIsolated
				}
				h.awaitLeader(ctx, req.Received, a.name)
			}
			h.setProduceError(r, a)
			if a.resp.CurrentLeader.LeaderID >= 0 {
				leaders = append(leaders, a.resp.CurrentLeader.LeaderID)
			}
			continue
		}
		a.resp.BaseOffset = int64(a.pending.BaseOffset)
		a.resp.LogAppendTime = int64(a.pending.LogAppendTime)
		a.resp.LogStartOffset = int64(a.pending.LogStart())
	}
	for _, l := range h.leaderEndpoints(req.Conn, leaders) {
		b := kmsg.NewProduceResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = int32(l.node), l.endpoint.Host, int32(l.endpoint.Port), l.rack
		p.resp.Brokers = append(p.resp.Brokers, b)
	}
	if r.Acks == 0 {
		return nil, acksZeroError(p.appends)
	}
	if failed {
		return appendResponse(dst, req, &p.resp), nil
	}
	return appendProduceSuccess(dst, req, &p.resp), nil
}

// awaitAcks waits for every append, at most for the request's timeout. It polls before it blocks: a request that shared
// an fsync with earlier ones need not wait, and its response is then written together with theirs.
func (h *Handler) awaitAcks(ctx context.Context, r *kmsg.ProduceRequest, appends []produceAppend) error {
	var limit *timeout
	for i := range appends {
		a := &appends[i]
		if a.err != nil {
			continue
		}
		done, err := a.pending.TryWait()
		if done {
			a.err = err
			continue
		}
		if limit == nil {
			limit = h.timeouts.start(max(r.TimeoutMillis, produceTimeoutMinMillis))
			defer h.timeouts.stop(limit)
		}
		a.err = a.pending.WaitUntil(ctx, limit.done())
		if errors.Is(a.err, context.DeadlineExceeded) {
			limit.markExpired()
		}
	}
	if limit != nil {
		return ctx.Err() // the connection has ended, or the node stops
	}
	return nil
}

// acksZeroError returns an error, which closes the connection, if records with acks=0 were refused. There is no other
// way to tell the producer, which then refreshes its metadata.
func acksZeroError(appends []produceAppend) error {
	for i := range appends {
		if appends[i].err != nil {
			return fmt.Errorf("produce with acks=0 to %s: %w", appends[i].name, appends[i].err)
		}
	}
	return nil
}

// setProduceError fills in a failed partition's response, with a leader hint if there is one.
func (h *Handler) setProduceError(r *kmsg.ProduceRequest, a *produceAppend) {
	code := codeOf(a.err)
	if a.counts != nil && isFailure(code) {
		a.counts.produceFailures.Add(1)
	}
	if code == kerr.KafkaStorageError && r.Version < produceSinceStorageError {
		code = kerr.NotLeaderForPartition
	}
	a.resp.ErrorCode = code.Code
	a.resp.ErrorMessage = errorMessage(a.err)
	if records, ok := errors.AsType[*record.InvalidRecordError](a.err); ok {
		a.resp.ErrorRecords = errorRecords(records.Records)
	} else if times, ok := errors.AsType[*record.InvalidTimestampError](a.err); ok {
		a.resp.ErrorRecords = errorRecords(times.Records)
	}
	if r.Version < 10 || code != kerr.NotLeaderForPartition && code != kerr.FencedLeaderEpoch {
		return
	}
	if hint, ok := h.leaderHint(a.name); ok && h.isOtherNode(hint) {
		a.resp.CurrentLeader.LeaderID = int32(hint.leader)
		a.resp.CurrentLeader.LeaderEpoch = int32(hint.epoch)
	}
}

func errorRecords(bad []record.RecordError) []kmsg.ProduceResponseTopicPartitionErrorRecord {
	out := make([]kmsg.ProduceResponseTopicPartitionErrorRecord, 0, len(bad))
	for _, b := range bad {
		e := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		e.RelativeOffset = int32(b.Index)
		e.ErrorMessage = new(b.Msg)
		out = append(out, e)
	}
	return out
}
