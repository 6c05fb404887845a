package modeltest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// producer is an idempotent or transactional producer. It has one batch in flight, which it retries until it is
// acknowledged, or abandons by starting a new epoch.
type producer struct {
	transactionalID string        // "": it has no transactions
	kip890          bool          // each transaction has a new epoch (KIP-890)
	timeout         time.Duration // of its transactions

	id        int64 // or unknown
	epoch     int16
	asked     bool // it has asked a coordinator for an epoch
	ready     bool // false: it needs a new epoch
	sequences map[*partition]int32
	pending   *batch
	txn       *transaction // the one that has not ended; nil: none
}

const idempotentProducers = 2

// newProducers returns the idempotent producers, and then the transactional ones: of both
// protocols, with a timeout that no scenario reaches and with a short one.
func newProducers() []*producer {
	all := []*producer{
		{}, {},
		{transactionalID: "old", timeout: longTimeout},
		{transactionalID: "new", timeout: longTimeout, kip890: true},
		{transactionalID: "old-short", timeout: 2 * time.Second},
		{transactionalID: "new-short", timeout: 2 * time.Second, kip890: true},
	}
	for _, p := range all {
		p.id = unknown
	}
	return all
}

// version chooses the version of a request by the producer's protocol.
func (p *producer) version(before890, since890 int16) int16 {
	if p.kip890 {
		return since890
	}
	return before890
}

// abandon drops the batch in flight and the open transaction.
func (p *producer) abandon() {
	if p.txn != nil && p.txn.outcome == open {
		p.txn.outcome = aborted
	}
	p.ready, p.pending, p.txn = false, nil, nil
}

func (p *producer) beginEpoch(id int64, epoch int16) {
	p.id, p.epoch, p.ready, p.sequences = id, epoch, true, map[*partition]int32{}
}

// initialize gets the producer a new epoch if it needs one. An idempotent one raises its epoch
// itself (KIP-360).
func (w *world) initialize(p *producer) error {
	if p.ready {
		return nil
	}
	if p.transactionalID == "" && p.id != unknown {
		p.beginEpoch(p.id, p.epoch+1)
		return nil
	}
	resp, err := w.initProducerID(p)
	if err != nil {
		return err
	}
	if resp.ProducerID == p.id && resp.ProducerEpoch <= p.epoch {
		w.fail(kindProducer, "%q has had epoch %d, and is given %d", p.transactionalID, p.epoch, resp.ProducerEpoch)
	}
	w.checkProducerID(p, resp.ProducerID)
	p.beginEpoch(resp.ProducerID, resp.ProducerEpoch)
	return nil
}

func (w *world) initProducerID(p *producer) (*kmsg.InitProducerIDResponse, error) {
	req, n := kmsg.NewPtrInitProducerIDRequest(), w.anyNode()
	if p.transactionalID != "" {
		req.TransactionalID, req.TransactionTimeoutMillis = &p.transactionalID, int32(p.timeout.Milliseconds())
		n, p.asked = w.coordinator(transactionKey, p.transactionalID), true
	}
	resp, err := ask[*kmsg.InitProducerIDResponse](w, n, 5, req)
	w.tracef("    producer %q: InitProducerId: %+v, %v", p.transactionalID, resp, err)
	return resp, err
}

// next returns the header of the producer's next batch for a partition.
func (p *producer) next(to *partition) *record.Producer {
	return &record.Producer{ID: model.ProducerID(p.id), Epoch: model.ProducerEpoch(p.epoch), BaseSequence: model.Sequence(p.sequences[to])}
}

// producerIdleMin is how long a node remembers a producer at least, if producer.id.expiration.ms is not set.
const producerIdleMin = 10 * time.Minute

// remembered reports whether every replica must still have the producer state of a batch, for at least one more
// request.
func (w *world) remembered(b *batch) bool {
	kept := cmp.Or(w.cluster.duration("producer-expiration-ms"), producerIdleMin)
	return !b.forgotten && time.Since(b.sent)+timestampJitter+clientTimeout < kept
}

// noRoomForProducer reports whether err may come from the scenario's limit on the states of producers. code is what the
// request's API has for that.
func (w *world) noRoomForProducer(err error, code *kerr.Error) bool {
	return w.cluster["producer-states"] > 0 && errors.Is(err, code)
}

// lastAcknowledged returns a producer's last acknowledged batch in the partition, or nil, and whether the log may have
// later ones.
func (p *partition) lastAcknowledged(id model.ProducerID) (last *batch, more bool) {
	for _, b := range slices.Backward(p.batches) {
		if b.producer == nil || b.producer.ID != id {
			continue
		}
		if b.acknowledged {
			return b, more
		}
		more = more || b.attempts > 0
	}
	return nil, more
}

// inFlightMax is how many batches an idempotent client has in flight at most.
const inFlightMax = 5

// oldestInFlightWith returns the oldest batch of last's producer epoch whose retry a leader must still recognize.
// It skips adopted batches that have left the disks: a new replica gets only the last one, from Kafka's snapshot.
func (p *partition) oldestInFlightWith(last *batch) *batch {
	sent := slices.DeleteFunc(slices.Clone(p.batches), func(b *batch) bool {
		if b != last && b.adopted && b.entries[0].offset < max(p.start, p.localStart) {
			return true
		}
		return !b.acknowledged || b.producer == nil || b.producer.ID != last.producer.ID || b.producer.Epoch != last.producer.Epoch
	})
	return sent[max(len(sent)-inFlightMax, 0)]
}

// flush sends the producer's pending batch, if any. It returns nil once the batch is acknowledged or abandoned.
func (w *world) flush(p *producer) error {
	b := p.pending
	if b == nil {
		return nil
	}
	err := w.atLeader(b.partition, func(l leader) error {
		if !w.remembered(b) {
			return errTooOld
		}
		err := w.produce(l, b, -1)
		if fatal(err) && l.epoch < b.partition.epoch {
			return errDeposed
		}
		return err
	})
	switch {
	case err == nil:
		p.pending = nil
		p.sequences[b.partition] += int32(len(b.entries))
		if b.txn != nil {
			b.txn.begun = true
		}
	case isAny(err, errTopicDeleted, errTooOld):
		p.abandon()
	case errors.Is(err, kerr.OutOfOrderSequenceNumber):
		last, _ := b.partition.lastAcknowledged(b.producer.ID)
		if b.producer.BaseSequence == 0 || w.remembered(last) {
			w.fail(kindProducer, "%s refuses the next batch of producer %v: %v", b.partition, *b.producer, err)
		}
		p.abandon()
	case fatal(err):
		w.handleFatal(p, "a batch for "+b.partition.String(), err)
	default:
		return err
	}
	return nil
}

var (
	errTooOld = errors.New("the log may have forgotten the producer, and would take a retry for a new batch")
	// Clients do not go back to an older leader epoch (KIP-320), so they never get such a refusal.
	errDeposed = errors.New("a deposed leader has refused the batch, and may lack those before it")
)

func (w *world) writeIdempotent(a arguments) bool {
	p, to := w.producers[a["producer"]%idempotentProducers], w.partition(a)
	if to == nil || !w.try(func() error { return w.flush(p) }) || !w.try(func() error { return w.initialize(p) }) {
		return false
	}
	return w.deliver(p, w.newBatch(to, a, p.next(to), nil))
}

// deliver sends a producer's next batch, and reports whether it was acknowledged.
func (w *world) deliver(p *producer, b *batch) bool {
	p.pending = b
	w.try(func() error { return w.flush(p) })
	return b.acknowledged
}

func (w *world) raiseEpoch(a arguments) bool {
	p := w.producers[a["producer"]%idempotentProducers]
	p.abandon()
	return p.id != unknown
}

// resend sends an acknowledged batch again. It must not be appended, which locate and the next check
// would notice.
func (w *world) resend(a arguments) bool {
	b := w.acknowledgedBatch(a)
	return b != nil && w.atLeader(b.partition, func(l leader) error {
		if !w.remembered(b) {
			return errTooOld
		}
		return w.produce(l, b, -1)
	}) == nil
}

// reuseSequence sends new records with the sequence numbers of an acknowledged batch, once. If they are acknowledged, they must be
// in the log like those of a producer that is not idempotent. They may have that batch's keys and timestamps. Nothing in them then
// differs from a retry through a proxy, so they come from a library that is known to reuse numbers.
func (w *world) reuseSequence(a arguments) bool {
	used := w.acknowledgedBatch(a)
	return used != nil && used.txn == nil && w.atLeader(used.partition, func(l leader) error {
		if !w.remembered(used) {
			return errTooOld
		}
		b := w.newBatch(used.partition, arguments{"records": len(used.entries)}, used.producer, nil)
		if a["alike"] == 1 {
			for i, e := range used.entries {
				b.entries[i].key, b.entries[i].timestamp = e.key, e.timestamp
			}
			b.bytes = b.rewritten(func(*entry) {}).bytes
		}
		if slices.ContainsFunc(b.entries, func(e *entry) bool {
			return slices.ContainsFunc(used.entries, func(old *entry) bool { return old.timestamp == e.timestamp })
		}) {
			w.client.id = "sarama"
			defer func() { w.client.id = "" }()
		}
		b.producer = nil
		err := w.produce(l, b, -1)
		b.refused = b.attempts == 0
		return err
	}) == nil
}

// acknowledgedBatch chooses one of a partition's latest idempotent batches, or returns nil.
func (w *world) acknowledgedBatch(a arguments) *batch {
	p := w.partition(a)
	if p == nil {
		return nil
	}
	sent := slices.DeleteFunc(slices.Clone(p.batches), func(b *batch) bool { return b.producer == nil || !b.acknowledged })
	if len(sent) == 0 {
		return nil
	}
	return sent[len(sent)-1-a["back"]%len(sent)]
}

// producerState is a producer's entry in a DescribeProducers response.
type producerState struct {
	epoch, lastSequence int32
	txnStart            int64
}

// checkProducers compares a leader's producer state with the model, and with agreed, the state of the previous
// replicas.
func (w *world) checkProducers(l leader, p *partition, agreed map[model.ProducerID]producerState) {
	states := map[model.ProducerID]producerState{}
	w.must("describe the producers of "+p.String(), func() error {
		resp, err := ask[*kmsg.DescribeProducersResponse](w, l.node, 0, &kmsg.DescribeProducersRequest{
			Topics: []kmsg.DescribeProducersRequestTopic{{Topic: p.topic.name, Partitions: []int32{p.number}}},
		})
		if err != nil {
			return err
		}
		answer := resp.Topics[0].Partitions[0]
		for _, s := range answer.ActiveProducers {
			states[model.ProducerID(s.ProducerID)] = producerState{s.ProducerEpoch, s.LastSequence, s.CurrentTxnStartOffset}
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	for _, client := range w.producers {
		id := model.ProducerID(client.id)
		last, more := p.lastAcknowledged(id)
		if last == nil || !w.remembered(last) {
			continue
		}
		who := fmt.Sprintf("%s at node %d: producer %d", p, l.id, id)
		s, known := states[id]
		epoch, sequence := int32(last.producer.Epoch), int32(last.producer.BaseSequence)+int32(len(last.entries))-1
		fenced := last.txn != nil && client.kip890 && last.txn.outcome != open
		before, compared := agreed[id]
		switch {
		case !known && (fenced || last.txn != nil && last.txn.outcome == aborted) && w.mayBeShared(id):
			continue // after a restart, the log cannot tell whose marker has raised the epoch, as a coordinator's own abort does too
		case !known:
			w.report(kindProducer, "%s is not known, and has written %s", who, last.entries[0])
		case s.epoch < epoch || s.epoch == epoch && (fenced || !more && s.lastSequence != sequence):
			w.report(kindProducer, "%s is %+v, and has written up to sequence %d of epoch %d (ended: %t)", who, s, sequence, epoch, fenced)
		case compared && s != before:
			w.report(kindProducer, "%s is %+v, and %+v on another replica", who, s, before)
		case !more:
			w.probeProducer(l, last, s.epoch > epoch, who)
		}
		agreed[id] = s
	}
}

// encrypt gives a record another value and another header. The value stays valid for its schema.
func encrypt(e *entry) {
	e.id += "~"
	if !e.tombstone {
		e.value = append(slices.Clone(e.value[:len(e.value)-1]), '~')
	}
}

// keepsTraceOf reports whether each replica's disk must have a batch, or what compaction leaves of it.
func (p *partition) keepsTraceOf(b *batch) bool {
	limited := func(s *settings) bool {
		return s.deletes() && max(s.args["retention-ms"], s.args["retention-bytes"]) >= 0
	}
	return !b.adopted && !b.deleteAsked && b.entries[0].offset >= max(p.start, p.deleteBelow) && !p.topic.tiered &&
		!slices.ContainsFunc(p.topic.settings, limited)
}

// probeProducer sends batches that must not change the log: retries of the producer's last batch, one of the oldest
// batch that may have been in flight with it, and a batch that leaves a sequence gap.
func (w *world) probeProducer(l leader, last *batch, fenced bool, who string) {
	expect := func(b *batch, what string, want error) {
		switch {
		case fenced:
			want = kerr.InvalidProducerEpoch
		case b.txn != nil && b.txn.outcome != open: // it could be new records with old sequence numbers
			want = kerr.OutOfOrderSequenceNumber
		}
		w.must("send "+what, func() error {
			if !w.remembered(last) || !w.remembered(b) {
				return nil
			}
			err := w.produce(l, b, -1)
			if errors.Is(err, want) || errors.Is(err, kerr.NotEnoughReplicas) { // min.insync.replicas may exceed the replicas
				return nil
			}
			if err == nil || fatal(err) {
				w.fail(kindProducer, "%s sends %s, and is answered %v instead of %v", who, what, err, want)
			}
			return err
		})
	}
	expect(last, "its last batch again", nil)
	if last.producer.ID >= w.image().Mirrors.Producers().AmbiguousBelow() {
		expect(last.rewritten(encrypt), "its last batch through a proxy", nil)
		if last.partition.keepsTraceOf(last) {
			expect(last.rewritten(func(e *entry) { e.timestamp += time.Second.Milliseconds() }), "its last batch with new timestamps", nil)
		}
	}
	if oldest := last.partition.oldestInFlightWith(last); oldest != last {
		expect(oldest, "one of its last batches again", nil)
	}
	header := *last.producer
	header.BaseSequence += model.Sequence(len(last.entries)) + 1
	gap := w.newBatch(last.partition, nil, &header, last.txn)
	gap.refused = true
	expect(gap, "a batch after a gap", kerr.OutOfOrderSequenceNumber)
	gap.attempts = 0
}
