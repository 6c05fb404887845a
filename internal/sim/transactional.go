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
	"github.com/chronik/chronik/internal/model"
)

// Transactional reports whether a seed's run has transactions.
func Transactional(seed uint64) bool { return seed%4 == 0 }

// transactionPlan is what the plan of a run with transactions has besides.
type transactionPlan struct {
	*requestPlan
	raising []bool // by transactional id: of which generation its clients are
	timeout time.Duration
	pace    time.Duration // between two transactions
	// Probabilities of a transaction: that its client stalls until it has timed out, dies, or
	// another one takes the id over while the first goes on.
	stalls, dies, overtaken float64
	aborts                  float64 // when all is written, and as often before
	// worn: the ids have been used so much that their epochs run out soon.
	worn bool
	// expires: ids are forgotten as soon as nobody uses them for a moment.
	expires bool
}

func (t *transactionPlan) config() transaction.Config {
	c := transaction.DefaultConfig()
	if t.expires {
		c.IDExpiration, c.ExpiryCheckInterval = 300*time.Millisecond, 100*time.Millisecond
	}
	return c
}

// addTransactions makes a plan one with transactions. It draws from a chance of its own: a seed
// without them has the run that it has always had.
func (p *plan) addTransactions(rng *rand.Rand) {
	p.requests.patience = 1500 * time.Millisecond
	t := &transactionPlan{
		requestPlan: &p.requests,
		timeout:     time.Duration(pick(rng, 500, 1000, 3000)) * time.Millisecond,
		pace:        time.Duration(pick(rng, 10, 50, 200)) * time.Millisecond,
		aborts:      0.1, worn: rng.IntN(3) == 0, expires: rng.IntN(4) == 0,
	}
	for range pick(rng, 1, 2, 3, 4) {
		t.raising = append(t.raising, rng.IntN(2) == 0)
	}
	if !p.calm {
		t.stalls, t.dies, t.overtaken = pick(rng, 0, 0.02, 0.1), pick(rng, 0, 0.02, 0.1), pick(rng, 0, 0.02, 0.1)
		t.delayed, t.copied = pick(rng, 0, 0.005, 0.03), pick(rng, 0, 0.1, 0.3)
	}
	p.transactional = t
	// Transactions take time: where leaders die all the time, none is ever in the midst of anything.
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
	p.pace = min(p.pace, 40*time.Millisecond) // how often consumers look, too
	p.keepCommitted()
}

// keepCommitted takes unclean elections out of a plan with coordinators, which need the newest
// metadata version too. Such an election gives up what is committed: half a transaction, an
// assignment, an acknowledgement.
func (p *plan) keepCommitted() {
	p.relaxed, p.raises = false, false
	p.faults = slices.DeleteFunc(p.faults, func(f fault) bool {
		return slices.Contains([]string{"lose-in-sync", "sever-leader", "power-loss-relaxed", "allow-unclean"}, f.name)
	})
}

// onlyDelays is a plan of many transactions, and of requests that arrive when their client has
// long gone on.
func (p *plan) onlyDelays() {
	t := p.transactional
	t.pace, t.patience, t.aborts = 10*time.Millisecond, 200*time.Millisecond, 0.2
	t.delayed, t.copied = 0.05, 0.3
	p.delayMax, p.syncMax = 5*time.Millisecond, 3*time.Millisecond
	p.faults, p.ambushChance = nil, 0
	p.loss, p.double, p.breaks, p.late = 0, 0, 0, 0
}

// onlyLostMarkers is a plan of three nodes that are slow to sync, and of leaders that die when they
// have a marker which nobody else has, and have perhaps been asked for it twice.
func (p *plan) onlyLostMarkers() {
	t := p.transactional
	t.pace, t.delayed, t.copied = 10*time.Millisecond, 0, 0.5
	p.nodes, p.voters, p.factor, p.minInsync = 3, 3, 3, 1
	p.delayMax, p.syncMax = 5*time.Millisecond, 40*time.Millisecond
	p.faults, p.ambushes, p.ambushChance = nil, 1<<onMarker, 0.03
	p.loss, p.double, p.breaks, p.late = 0, 0, 0, 0
}

func (t *transactionPlan) String() string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("transactions of %d ids (raising %v) that time out after %s, patience %s, stalls %g, dies %g, overtaken %g, delayed %g, copied %g, worn %t, expires %t; ",
		len(t.raising), t.raising, t.timeout, t.patience, t.stalls, t.dies, t.overtaken, t.delayed, t.copied, t.worn, t.expires)
}

// transactions are the transactional clients of a run.
type transactions struct {
	clients []*transactor // the newest of each id
	readers []*stableReader
	// producerIDs counts those that were given out.
	producerIDs model.ProducerID
}

// freshProducerID is one that nobody has had. The allocation of blocks is not simulated.
func (t *transactions) freshProducerID() model.ProducerID {
	t.producerIDs++
	return 100_000 + t.producerIDs
}

func (c *cluster) beginTransactions() {
	if c.plan.transactional == nil {
		return
	}
	for i := range c.plan.transactional.raising {
		t := newTransactor(c, i)
		c.transactions.clients = append(c.transactions.clients, t)
		t.begin()
	}
	for i := range c.plan.partitions {
		r := &stableReader{c: c, partition: i}
		c.transactions.readers = append(c.transactions.readers, r)
		r.poll()
	}
}

// wornIDs are records of ids whose producers have nearly used their epochs up.
func (c *cluster) wornIDs() (records []coordinator.Record) {
	for i := range c.plan.transactional.raising {
		k, v := kmsg.NewTxnMetadataKey(), kmsg.NewTxnMetadataValue()
		k.TransactionalID = idOf(i)
		v.Version, v.ProducerID, v.ProducerEpoch = 1, int64(c.transactions.freshProducerID()), math.MaxInt16-int16(2+c.w.rng.IntN(20))
		v.PreviousProducerID, v.NextProducerID = int64(model.NoProducerID), int64(model.NoProducerID)
		v.TimeoutMillis, v.LastUpdateTimestamp, v.StartTimestamp = 1000, c.w.clock().UnixMilli(), -1
		records = append(records, coordinator.Record{Key: k.AppendTo(nil), Value: v.AppendTo(nil)})
	}
	return records
}

// idOf is a transactional id.
func idOf(index int) string { return string(rune('A' + index)) }
