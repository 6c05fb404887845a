package storage

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// txnModel has two replicas of a log, transactional producers with and without KIP-890, and the coordinator's state.
// The network between them delays and duplicates messages.
type txnModel struct {
	t       *rapid.T
	nodes   [2]*txnNode
	leader  int
	epoch   model.LeaderEpoch
	clients []*txnClient
	network []txnMessage
	delayed []txnMessage // copies that arrive later
	// coordinator's epoch, and the number of its last transaction.
	last    producers.TxnID
	decided map[txnName]record.ControlType
	acked   map[txnName][]model.Sequence
}

type txnNode struct {
	*fixture
	mem *vfs.Mem
}

// txnName tells the transactions of all clients apart.
type txnName struct {
	producer model.ProducerID
	number   int
}

// txnClient is a client, with what the coordinator knows of it.
type txnClient struct {
	bumpsEpoch bool // KIP-890: each transaction has another epoch
	id         model.ProducerID
	epoch      model.ProducerEpoch
	next       model.Sequence
	number     int
	unacked    *txnMessage // the batch that was not acknowledged
	begun      bool        // the coordinator knows that the transaction has the partition
	txn        producers.TxnID
	ending     *txnMessage // the marker that is due
}

func (c *txnClient) name() txnName { return txnName{c.id, c.number} }

// txnMessage is a batch or a marker on its way to a node, or a handler there that waits for the
// coordinator or for the followers.
type txnMessage struct {
	to       int
	client   *txnClient
	txn      txnName
	producer record.Producer
	verified producers.Verified
	asks     bool         // the coordinator
	end      model.Offset // if it was appended: what the followers have to have
	kind     record.ControlType
	ending   *producers.MarkerInfo // of a marker
	epoch    model.LeaderEpoch
	by       int32 // coordinator's epoch
}

func (w *txnModel) send(m txnMessage) {
	m.to, m.epoch = w.leader, w.epoch
	w.network = append(w.network, m)
}

// write sends a batch, or the last one again.
func (w *txnModel) write(t *rapid.T) {
	w.t = t
	c := rapid.SampledFrom(w.clients).Draw(t, "client")
	if c.ending != nil && !c.bumpsEpoch {
		return // AddPartitionsToTxn is answered CONCURRENT_TRANSACTIONS
	}
	if c.unacked == nil {
		c.unacked = &txnMessage{client: c, txn: c.name(), producer: record.Producer{ID: c.id, Epoch: c.epoch, BaseSequence: c.next}}
		if !c.bumpsEpoch && !c.begun {
			c.begun = true
			w.last.Number++
			c.txn = w.last
		}
		c.next++
	}
	w.send(*c.unacked)
}

// end ends a client's transaction: the coordinator decides, and owes the partition a marker.
func (w *txnModel) end(t *rapid.T) {
	w.t = t
	w.endOf(rapid.SampledFrom(w.clients).Draw(t, "client"), rapid.Bool().Draw(t, "commit"))
}

func (w *txnModel) endOf(c *txnClient, commit bool) {
	if c.ending != nil {
		return
	}
	kind := record.ControlAbort
	if commit && c.unacked == nil {
		kind = record.ControlCommit
	}
	w.decided[c.name()] = kind
	marker := txnMessage{
		client: c, txn: c.name(), kind: kind, ending: &producers.MarkerInfo{Txn: c.txn}, producer: record.Producer{ID: c.id, Epoch: c.epoch},
	}
	if c.bumpsEpoch { // the epochs have to suffice
		marker.ending = &producers.MarkerInfo{Raised: true}
		marker.producer.Epoch++
	}
	if c.begun {
		c.ending = &marker
	}
	if c.bumpsEpoch || c.unacked != nil { // an old client asks for another epoch if it does not know what is in the log
		c.epoch, c.next = c.epoch+1, 0
	}
	c.unacked, c.begun = nil, false
	c.number++
}

// deliver has a few messages do their next step. Some leave a copy, which is delayed. The
// coordinator sends a marker again if it has heard nothing.
func (w *txnModel) deliver(t *rapid.T) {
	w.t = t
	for range rapid.IntRange(1, 5).Draw(t, "messages") {
		w.deliverOne(rapid.IntRange(0, 4).Draw(t, "doubled") <= 1)
	}
}

func (w *txnModel) deliverOne(double bool) {
	for _, c := range w.clients {
		if c.ending != nil && !slices.ContainsFunc(w.network, func(m txnMessage) bool { return m.ending != nil && m.txn == c.ending.txn }) {
			m := *c.ending
			m.by = w.last.CoordinatorEpoch
			w.send(m)
		}
	}
	if len(w.network) == 0 {
		return
	}
	i := rapid.IntRange(0, len(w.network)-1).Draw(w.t, "message")
	m := w.network[i]
	w.network = slices.Delete(w.network, i, i+1)
	if double && !m.asks && m.end == 0 {
		w.delayed = append(w.delayed, m)
	}
	w.step(m)
}

// deliverAll delivers and replicates for up to 20 steps. Delayed messages stay delayed.
func (w *txnModel) deliverAll(t *rapid.T) {
	w.t = t
	double := rapid.Bool().Draw(t, "doubled")
	for steps := 0; steps < 20 && (steps == 0 || len(w.network) > 0); steps++ {
		w.deliverOne(double)
		w.replicateTo(1 << 20)
	}
}

// releaseDelayed puts the delayed messages back on the network.
func (w *txnModel) releaseDelayed(t *rapid.T) {
	w.t = t
	w.network, w.delayed = append(w.network, w.delayed...), nil
}

func (w *txnModel) step(m txnMessage) {
	switch {
	case m.end > 0 && m.epoch != w.epoch:
	case m.end > 0:
		w.acknowledge(m)
	case m.asks:
		w.ask(m)
	case m.to != w.leader:
	case m.ending != nil && m.epoch != w.epoch: // partition.Marker.Epoch
	default:
		w.append(m)
	}
}

// ask is the coordinator's part of a verification.
func (w *txnModel) ask(m txnMessage) {
	c := m.client
	switch {
	case m.producer.Epoch != c.epoch || !c.bumpsEpoch && !c.begun && c.ending == nil:
		return
	case c.ending != nil: // CONCURRENT_TRANSACTIONS
		w.network = append(w.network, m)
		return
	case !c.begun:
		c.begun = true
		w.last.Number++
		c.txn = w.last
	}
	m.asks, m.verified.Txn = false, c.txn
	w.network = append(w.network, m)
}

func (w *txnModel) append(m txnMessage) {
	a := Append{LeaderEpoch: w.epoch, Now: testNow, Verified: m.verified}
	var batch []byte
	if m.ending != nil {
		a.Origin, a.Marker = producers.FromCoordinator, *m.ending
		batch = record.ControlBatch(record.Marker{
			Type: m.kind, Timestamp: testNow, ProducerID: m.producer.ID, ProducerEpoch: m.producer.Epoch, CoordinatorEpoch: m.by,
		})
	} else {
		batch = keyed(&m.producer, true, "txn", fmt.Sprint(m.txn.number))
	}
	done, err := w.nodes[w.leader].log.Append(batch, a)
	var unverified *producers.UnverifiedError
	switch {
	case err == nil:
		m.end, m.epoch = done.EndOffset, w.epoch
		w.network = append(w.network, m)
	case errors.As(err, &unverified):
		m.asks, m.verified = true, producers.Verified{Token: unverified.Token}
		w.network = append(w.network, m)
	case errors.Is(err, producers.ErrProducerFenced), errors.Is(err, producers.ErrCoordinatorFenced),
		errors.Is(err, producers.ErrOutOfOrderSequence):
	default:
		w.t.Fatal(err)
	}
}

// acknowledge answers the sender once the follower has the batch.
func (w *txnModel) acknowledge(m txnMessage) {
	c := m.client
	switch {
	case w.nodes[1-w.leader].log.EndOffset() < m.end:
		w.network = append(w.network, m)
	case m.ending == nil:
		if c.unacked != nil && c.unacked.producer == m.producer && c.unacked.txn == m.txn {
			c.unacked = nil
			w.acked[m.txn] = append(w.acked[m.txn], m.producer.BaseSequence)
		}
	case c.ending != nil && c.ending.txn == m.txn:
		c.ending = nil
	}
}

// replicate gives the follower some of what it lacks.
func (w *txnModel) replicate(t *rapid.T) {
	w.t = t
	w.replicateTo(rapid.IntRange(1, 1000).Draw(t, "bytes"))
}

func (w *txnModel) replicateTo(bytes int) {
	from, to := w.nodes[w.leader].log, w.nodes[1-w.leader].log
	r, err := from.Read(Read{From: to.EndOffset(), To: from.EndOffset(), MaxBytes: bytes, MinOneBatch: true})
	if err == nil && len(r.Batches) > 0 {
		_, err = to.AppendFollower(r.Batches)
	}
	require.NoError(w.t, err)
}

// elect makes the follower the leader. The old one drops what it has alone.
func (w *txnModel) elect(t *rapid.T) {
	w.t = t
	old := w.nodes[w.leader].log
	w.leader, w.epoch = 1-w.leader, w.epoch+1
	next := w.nodes[w.leader].log
	require.NoError(t, errors.Join(next.StartEpoch(w.epoch), old.TruncateTo(next.EndOffset())))
}

// restart kills a node. Connections to it end, and the leader may stay the leader.
func (w *txnModel) restart(t *rapid.T) {
	w.t = t
	i := rapid.IntRange(0, 1).Draw(t, "node")
	n := w.nodes[i]
	n.t = t
	n.sync()
	if rapid.Bool().Draw(t, "recovery point") {
		n.must(n.disk.AdvanceRecoveryPoints())
	}
	n.mem = n.mem.Crash()
	n.fixture = newFixture(t, n.mem, txnConfig())
	w.network = slices.DeleteFunc(w.network, func(m txnMessage) bool { return m.to == i })
	w.delayed = slices.DeleteFunc(w.delayed, func(m txnMessage) bool { return m.to == i })
}

// failover gives the transactions to another coordinator, which numbers those that are open again.
func (w *txnModel) failover(t *rapid.T) {
	w.t = t
	w.last = producers.TxnID{CoordinatorEpoch: w.last.CoordinatorEpoch + 1}
	for _, c := range w.clients {
		w.last.Number++
		c.txn = w.last
		if c.ending != nil && !c.bumpsEpoch {
			c.ending.ending = &producers.MarkerInfo{Txn: c.txn}
		}
	}
}

// drain ends all transactions and delivers everything.
func (w *txnModel) drain() {
	for steps := 0; len(w.network) > 0 || w.hasOpenTxn(); steps++ {
		if steps == 10_000 {
			w.t.Fatalf("the network does not become empty: %+v", w.network)
		}
		for _, c := range w.clients {
			if c.begun {
				w.endOf(c, true)
			}
		}
		w.deliverOne(false)
		w.replicateTo(1 << 20)
	}
}

func (w *txnModel) hasOpenTxn() bool {
	return slices.ContainsFunc(w.clients, func(c *txnClient) bool { return c.begun || c.ending != nil })
}

// check reads a log: each batch is there once, and the next marker of its producer is that of its
// transaction.
func (w *txnModel) check(n *txnNode) {
	n.t = w.t
	if first, open := n.log.FirstUnstableOffset(); open {
		w.t.Fatalf("the transaction at %d never ends", first)
	}
	r, err := n.log.Read(Read{To: n.log.EndOffset(), MaxBytes: 1 << 20})
	n.must(err)
	seen := map[txnName][]model.Sequence{}
	open := map[model.ProducerID][]txnName{}
	for _, b := range splitBatches(w.t, r.Batches) {
		id := b.ProducerID()
		if b.Attributes().Control() {
			_, _, err := b.Marker()
			n.must(err)
			for _, name := range open[id] {
				if aborted := w.decided[name] == record.ControlAbort; aborted != b.Aborts() {
					w.t.Fatalf("%+v: aborted %t, and its marker at %d says %t", name, aborted, b.BaseOffset(), b.Aborts())
				}
			}
			delete(open, id)
			continue
		}
		name := txnName{producer: id}
		n.must(b.EachRecord(record.Limits{}, func(r record.Record) error {
			_, err := fmt.Sscan(string(r.Value), &name.number)
			return err
		}))
		if s := b.BaseSequence(); slices.Contains(seen[name], s) {
			w.t.Fatalf("%+v has sequence %d twice", name, s)
		}
		seen[name] = append(seen[name], b.BaseSequence())
		if o := open[id]; len(o) > 0 && o[0] != name {
			w.t.Fatalf("%+v and %+v have one marker", o[0], name)
		}
		open[id] = append(open[id], name)
	}
	for name, acked := range w.acked {
		if len(seen[name]) < len(acked) {
			w.t.Fatalf("%+v has %v, and %v were acknowledged", name, seen[name], acked)
		}
	}
}

// Goal: whatever is delayed, doubled or forgotten, each batch belongs to its own transaction, and
// each transaction ends as its coordinator has decided.
// Method: two replicas with clients of both generations and random events between them. In the end
// everything is delivered, and the logs are compared with what was decided.
func TestNoBatchOrMarkerEndsUpInAnotherTransaction(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &txnModel{t: t, decided: map[txnName]record.ControlType{}, acked: map[txnName][]model.Sequence{}}
		for i := range w.nodes {
			mem := vfs.NewMem()
			w.nodes[i] = &txnNode{newFixture(t, mem, txnConfig()), mem}
		}
		w.clients = []*txnClient{{id: 1}, {id: 2, bumpsEpoch: true}}
		t.Repeat(map[string]func(*rapid.T){
			"write": w.write, "write again": w.write, "end": w.end, "replicate": w.replicate,
			"deliver": w.deliver, "deliver more": w.deliver,
			"calm": w.deliverAll, "calm again": w.deliverAll, "arrive": w.releaseDelayed, "trouble": func(t *rapid.T) {
				rapid.SampledFrom([]func(*rapid.T){w.elect, w.restart, w.failover}).Draw(t, "which")(t)
			},
		})
		w.t = t
		w.drain()
		w.releaseDelayed(t)
		w.drain()
		w.check(w.nodes[0])
		w.check(w.nodes[1])
	})
}
