package sim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Transactional reports whether a seed's run has transactions.
func Transactional(seed uint64) bool { return seed%4 == 0 }

// transactionPlan is the part of a plan that describes its transactions.
type transactionPlan struct {
	*requestPlan
	kip890  []bool // by transactional id: whether its producers use the protocol of KIP-890
	timeout time.Duration
	pace    time.Duration // between two transactions
	// Probabilities per transaction: the producer stalls until about its timeout, dies, or keeps running while a new
	// producer takes over its transactional id.
	stalls, dies, overtaken float64
	aborts                  float64 // probability of an abort after the last write, and also of one before it
	// epochsExhausted means that the ids start with producer epochs that will soon overflow.
	epochsExhausted bool
	// expires means that idle transactional ids expire almost at once.
	expires bool
}

func (t *transactionPlan) config() transaction.Config {
	c := transaction.DefaultConfig()
	if t.expires {
		c.IDExpiration, c.ExpiryCheckInterval = 300*time.Millisecond, 100*time.Millisecond
	}
	return c
}

// addTransactions adds transactions to the plan. It has its own random source, so that it does not change the rest.
func (p *plan) addTransactions(rng *rand.Rand) {
	p.requests.clientTimeout = 1500 * time.Millisecond
	t := &transactionPlan{
		requestPlan: &p.requests,
		timeout:     millis(rng, 500, 1000, 3000),
		pace:        millis(rng, 10, 50, 200),
		aborts:      0.1, epochsExhausted: rng.IntN(3) == 0, expires: rng.IntN(4) == 0,
	}
	for range pick(rng, 1, 2, 3, 4) {
		t.kip890 = append(t.kip890, rng.IntN(2) == 0)
	}
	if !p.calm {
		t.stalls, t.dies, t.overtaken = pick(rng, 0, 0.02, 0.1), pick(rng, 0, 0.02, 0.1), pick(rng, 0, 0.02, 0.1)
		t.delayed, t.duplicated = pick(rng, 0, 0.005, 0.03), pick(rng, 0, 0.1, 0.3)
	}
	p.transactional = t
	// Fewer faults: if leaders die all the time, no transaction gets far enough to be interrupted.
	p.every, p.ambushChance = time.Duration(pick(rng, 1, 2, 4))*time.Second, min(p.ambushChance, 0.05)
	p.minInsync = min(p.minInsync, 2)
	if !p.calm && rng.IntN(2) == 0 {
		p.ambushes, p.ambushChance = p.ambushes|1<<onLoaded|1<<onDecided|1<<onMarker, pick(rng, 0.02, 0.1)
	}
	switch {
	case p.calm:
	case rng.IntN(3) == 0:
		p.onlyDelays()
	case rng.IntN(5) == 0:
		p.onlyLostMarkers()
	}
	p.partitions, p.producers = pick(rng, 2, 2, 3), rng.IntN(2)
	p.pace = min(p.pace, 40*time.Millisecond) // also the consumers' poll interval
	p.excludeUncleanElections()
}

// excludeUncleanElections adapts a plan to coordinators. An unclean election would lose committed state, such as half a
// transaction, an assignment or an acknowledgement. Coordinators also need the newest metadata version.
func (p *plan) excludeUncleanElections() {
	p.relaxed = false
	p.faults = slices.DeleteFunc(p.faults, func(f fault) bool {
		return slices.Contains([]string{"lose-in-sync", "sever-leader", "power-loss-relaxed", "allow-unclean"}, f.name)
	})
}

// onlyDelays restricts the plan to many transactions, and requests that arrive long after their client has moved on.
func (p *plan) onlyDelays() {
	t := p.transactional
	t.pace, t.clientTimeout, t.aborts = 10*time.Millisecond, 200*time.Millisecond, 0.2
	t.delayed, t.duplicated = 0.05, 0.3
	p.delayMax, p.syncMax = 5*time.Millisecond, 3*time.Millisecond
	p.faults, p.ambushChance = nil, 0
	p.loss, p.double, p.breaks, p.late = 0, 0, 0, 0
}

// onlyLostMarkers restricts the plan to three nodes with slow syncs, whose leaders die with a marker that is not
// replicated yet and may have been requested twice.
func (p *plan) onlyLostMarkers() {
	t := p.transactional
	t.pace, t.delayed, t.duplicated = 10*time.Millisecond, 0, 0.5
	p.nodes, p.voters, p.factor, p.minInsync = 3, 3, 3, 1
	p.delayMax, p.syncMax = 5*time.Millisecond, 40*time.Millisecond
	p.faults, p.ambushes, p.ambushChance = nil, 1<<onMarker, 0.03
	p.loss, p.double, p.breaks, p.late = 0, 0, 0, 0
}

func (t *transactionPlan) String() string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("transactions of %d ids (raising %v) that time out after %s, patience %s, "+
		"stalls %g, dies %g, overtaken %g, delayed %g, copied %g, worn %t, expires %t; ",
		len(t.kip890), t.kip890, t.timeout, t.clientTimeout, t.stalls, t.dies, t.overtaken,
		t.delayed, t.duplicated, t.epochsExhausted, t.expires)
}

// transactions are the transactional clients of a run.
type transactions struct {
	clients []*txnProducer // the newest producer of each id
	readers []*committedConsumer
	// producerIDs counts the ids handed out.
	producerIDs model.ProducerID
}

// freshProducerID returns an unused producer id. The allocation of blocks is not simulated.
func (t *transactions) freshProducerID() model.ProducerID {
	t.producerIDs++
	return 100_000 + t.producerIDs
}

func (c *cluster) beginTransactions() {
	if c.plan.transactional == nil {
		return
	}
	for i := range c.plan.transactional.kip890 {
		t := newTxnProducer(c, i)
		c.transactions.clients = append(c.transactions.clients, t)
		t.begin()
	}
	for i := range c.plan.partitions {
		r := &committedConsumer{c: c, partition: i}
		c.transactions.readers = append(c.transactions.readers, r)
		r.poll()
	}
}

// exhaustedIDRecords returns coordinator records for transactional ids whose epochs are nearly used up.
func (c *cluster) exhaustedIDRecords() (records []coordinator.Record) {
	for i := range c.plan.transactional.kip890 {
		k, v := kmsg.NewTxnMetadataKey(), kmsg.NewTxnMetadataValue()
		k.TransactionalID = idOf(i)
		v.Version, v.ProducerID, v.ProducerEpoch = 1, int64(c.transactions.freshProducerID()), math.MaxInt16-int16(2+c.w.rng.IntN(20))
		v.PreviousProducerID, v.NextProducerID = int64(model.NoProducerID), int64(model.NoProducerID)
		v.TimeoutMillis, v.LastUpdateTimestamp, v.StartTimestamp = 1000, c.w.clock().UnixMilli(), -1
		records = append(records, coordinator.Record{Key: k.AppendTo(nil), Value: v.AppendTo(nil)})
	}
	return records
}

// idOf returns the name of a transactional id or an application instance: A, B, C and so on.
func idOf(index int) string { return string(rune('A' + index)) }
