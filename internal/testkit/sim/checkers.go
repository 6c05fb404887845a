package sim

import (
	"fmt"
	"slices"
	"sort"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Violation is a broken invariant.
type Violation struct {
	Checker string // the invariant's name
	What    string
}

func (v *Violation) Error() string { return v.Checker + ": " + v.What }

// committedLog is every batch that a partition's leaders have committed, in order. All checkers compare with it.
type committedLog struct {
	batches []record.Batch
	// epochs are those of the leaders that committed the batches.
	epochs []model.LeaderEpoch
	start  model.Offset // records below may have been deleted
}

func (l *committedLog) end() model.Offset {
	if len(l.batches) == 0 {
		return 0
	}
	return l.batches[len(l.batches)-1].NextOffset()
}

// newest returns the greatest timestamp.
func (l *committedLog) newest() (t model.Timestamp) {
	for _, b := range l.batches {
		t = max(t, b.MaxTimestamp())
	}
	return t
}

// find returns the index of the batch that contains an offset.
func (l *committedLog) find(o model.Offset) int {
	return sort.Search(len(l.batches), func(i int) bool { return l.batches[i].NextOffset() > o })
}

// sameBatch reports whether two batches have the same offsets, leader epoch and checksum.
func sameBatch(a, b record.Batch) bool {
	return a.BaseOffset() == b.BaseOffset() && a.LeaderEpoch() == b.LeaderEpoch() &&
		a.LastOffset() == b.LastOffset() && a.CRC() == b.CRC()
}

func describe(b record.Batch) string {
	return fmt.Sprintf("[%d,%d) epoch %d producer %d sequence %d",
		b.BaseOffset(), b.NextOffset(), b.LeaderEpoch(), b.ProducerID(), b.BaseSequence())
}

// checkers holds the state of all invariant checks. The simulated nodes and clients call it at each relevant step.
type checkers struct {
	c          *cluster
	violation  *Violation
	partitions []*partitionChecks

	LeaseExclusive   leaseExclusive
	ElectionSafety   electionSafety
	ImagesAgree      imagesAgree
	EpochsForward    epochsNeverGoBack
	UncleanElections uncleanElections

	ThrottleSparesISR throttleSparesISR
	Transactions      transactionChecker
	Tiers             tierChecker
	// Owners and Deliveries are nil where the run has no group.
	Owners     *ownershipChecker
	Deliveries *deliveryChecker
}

// partitionChecks holds the checks of one partition.
type partitionChecks struct {
	committed committedLog
	Unclean   uncleanLosses

	SingleLeader       singleLeaderPerEpoch
	HighWatermark      monotonicHighWatermark
	LogMatching        logMatching
	LeaderCompleteness leaderCompleteness
	QuorumHolds        quorumHoldsHighWatermark
	Racks              survivesRackLoss
	NoDuplicates       noDuplicateIdempotent
	Order              perPartitionOrder
	NoAckedLoss        noAckedLoss
	PlannedWork        plannedWorkLosesNothing
	Reads              readsBelowHighWatermark
	Moves              movesKeepCopies
}

func newCheckers(c *cluster, partitions int) *checkers {
	k := &checkers{c: c}
	for range partitions {
		k.partitions = append(k.partitions, &partitionChecks{
			Unclean:       uncleanLosses{lost: map[lostKey]bool{}},
			Moves:         movesKeepCopies{adding: map[model.NodeID]bool{}, added: map[model.NodeID]bool{}},
			SingleLeader:  singleLeaderPerEpoch{leaders: map[model.LeaderEpoch]int{}},
			HighWatermark: monotonicHighWatermark{marks: map[model.LeaderEpoch]model.Offset{}},
			NoDuplicates:  noDuplicateIdempotent{seen: map[sequenceKey]model.Offset{}},
			Order:         perPartitionOrder{last: map[model.ProducerID]record.Batch{}},
		})
	}
	k.Transactions, k.Tiers = newTransactionChecker(), newTierChecker(partitions)
	k.LeaseExclusive.fenced = map[registration]bool{}
	k.ElectionSafety.leaders = map[uint64]int{}
	k.ImagesAgree.hashes = map[uint64]uint64{}
	k.UncleanElections.requested = map[electionRequest]bool{}
	k.EpochsForward.seen = map[replicaKey]model.LeaderEpoch{}
	return k
}

// fail records the first violation and halts the world.
func (k *checkers) fail(checker, format string, args ...any) {
	if k.violation != nil {
		return
	}
	k.violation = &Violation{Checker: checker, What: fmt.Sprintf(format, args...)}
	k.c.w.halted = true
	k.c.w.note(-1, "VIOLATION "+k.violation.Error())
}

// leaderElected is called when a node begins to lead a partition in an epoch.
func (k *checkers) leaderElected(node, partition int, e model.LeaderEpoch, log *partitionLog, highWatermark model.Offset) {
	pc := k.partitions[partition]
	if due := pc.Unclean.pendingEpoch; due > 0 && e >= due {
		pc.adoptLeaderLog(k, partition, e, log, highWatermark)
	}
	pc.SingleLeader.check(k, partition, node, e)
	pc.LeaderCompleteness.check(k, partition, node, e, log)
}

// leaderCommitted is called when a leader's high watermark has advanced. It extends the committed log.
func (k *checkers) leaderCommitted(p *process, partition int, from, to model.Offset) {
	pc := k.partitions[partition]
	r := p.replicas[partition].machine
	e, _ := r.Leads()
	log := p.node.disk.logs[partition]
	pc.HighWatermark.check(k, partition, e, to)
	if pc.Unclean.superseded(e) {
		for _, b := range log.from(from, len(log.batches)) {
			if b.NextOffset() <= to {
				pc.Unclean.lost[keyOf(b)] = true
			}
		}
		return
	}
	pc.LogMatching.check(k, p.node.index, partition, log, from, min(to, pc.committed.end()))
	for _, b := range log.from(pc.committed.end(), len(log.batches)) {
		if b.NextOffset() > to {
			break
		}
		pc.committed.batches = append(pc.committed.batches, b)
		pc.committed.epochs = append(pc.committed.epochs, e)
		if partition != k.c.offsets { // a coordinator's batches have no sequence numbers
			pc.NoDuplicates.check(k, partition, b)
			pc.Order.check(k, partition, b)
		}
		k.Transactions.committed(k, partition, b)
		if partition == k.c.offsets && k.Owners != nil {
			k.Owners.committed(k, b)
		}
	}
	pc.QuorumHolds.check(k, p, partition, to)
	if k.c.plan.racks != "" {
		pc.Racks.check(k, p, partition, r.View().ISR(), to)
	}
}

// followerCommitted is called when a follower's high watermark has moved.
func (k *checkers) followerCommitted(p *process, partition int, from, to model.Offset) {
	pc := k.partitions[partition]
	if pc.Unclean.superseded(p.replicas[partition].machine.View().LeaderEpoch) {
		return
	}
	if end := pc.committed.end(); to > end {
		k.fail("ReadsBelowHighWatermark", "node %d takes %d as the high watermark of partition %d, of which %d is committed",
			p.node.index, to, partition, end)
		return
	}
	pc.LogMatching.check(k, p.node.index, partition, p.node.disk.logs[partition], from, to)
}

// singleLeaderPerEpoch checks that two nodes never lead in the same epoch.
type singleLeaderPerEpoch struct{ leaders map[model.LeaderEpoch]int }

func (c *singleLeaderPerEpoch) check(k *checkers, partition, node int, e model.LeaderEpoch) {
	if other, ok := c.leaders[e]; ok && other != node {
		k.fail("SingleLeaderPerEpoch", "nodes %d and %d lead partition %d in epoch %d", other, node, partition, e)
	}
	c.leaders[e] = node
}

// checkBacked checks that a leader which serves by its followers' backing has no successor. Like leaseExclusive, that assumes clocks
// which run at the same rate. An unclean election does not ask the followers.
func (c *singleLeaderPerEpoch) checkBacked(k *checkers, partition, node int, e model.LeaderEpoch, what string) {
	newest := e
	for epoch := range c.leaders {
		newest = max(newest, epoch)
	}
	if newest > e && !k.c.clocksDiffer() && k.partitions[partition].Unclean.elections == 0 {
		k.fail("BackedLeaderIsNewest", "node %d %s of partition %d in epoch %d, and node %d has led in epoch %d",
			node, what, partition, e, c.leaders[newest], newest)
	}
}

// monotonicHighWatermark checks that the high watermark never decreases within an epoch.
type monotonicHighWatermark struct {
	marks map[model.LeaderEpoch]model.Offset
}

func (c *monotonicHighWatermark) check(k *checkers, partition int, e model.LeaderEpoch, to model.Offset) {
	if to < c.marks[e] {
		k.fail("MonotonicHighWatermark", "partition %d epoch %d: from %d back to %d", partition, e, c.marks[e], to)
	}
	c.marks[e] = to
}

// logMatching checks that a replica's log equals the committed log below its high watermark.
type logMatching struct{}

func (logMatching) check(k *checkers, node, partition int, log *partitionLog, from, to model.Offset) {
	l := &k.partitions[partition].committed
	from = max(from, log.start)
	i := log.at(from)
	for j := l.find(from); j < len(l.batches) && l.batches[j].NextOffset() <= to; j, i = j+1, i+1 {
		if i >= len(log.batches) {
			k.fail("LogMatching", "node %d lacks %s of partition %d below its high watermark %d",
				node, describe(l.batches[j]), partition, to)
			return
		}
		if !sameBatch(log.batches[i], l.batches[j]) {
			k.fail("LogMatching", "node %d has %s of partition %d where %s is committed",
				node, describe(log.batches[i]), partition, describe(l.batches[j]))
			return
		}
	}
}

// leaderCompleteness checks that a new leader has everything that was committed in earlier epochs.
type leaderCompleteness struct{}

func (leaderCompleteness) check(k *checkers, partition, node int, e model.LeaderEpoch, log *partitionLog) {
	l := &k.partitions[partition].committed
	i := 0
	for j, b := range l.batches {
		if l.epochs[j] >= e || b.BaseOffset() < max(log.start, l.start) {
			continue
		}
		if i == 0 {
			i = log.at(b.BaseOffset())
		}
		if i >= len(log.batches) || !sameBatch(log.batches[i], b) {
			k.fail("LeaderCompleteness", "node %d leads partition %d in epoch %d without %s, committed in epoch %d",
				node, partition, e, describe(b), l.epochs[j])
			return
		}
		i++
	}
}

// quorumHoldsHighWatermark checks that, when a leader commits, a commit quorum of its ISR has the records on disk and
// is durably normal in the epoch. Then a crash of all nodes at once loses nothing.
type quorumHoldsHighWatermark struct{}

func (quorumHoldsHighWatermark) check(k *checkers, p *process, partition int, to model.Offset) {
	view := p.replicas[partition].machine.View()
	holders, size := 0, 0
	for _, m := range view.Members {
		if !m.InSync {
			continue
		}
		size++
		if k.c.nodes[m.Node].holds(partition, view.LeaderEpoch, to) {
			holders++
		}
	}
	if need := isr.CommitQuorum(size, view.MinInsync); holders < need {
		k.fail("QuorumHoldsHighWatermark", "node %d commits partition %d to %d with %d of %d members in sync holding it, %d needed",
			p.node.index, partition, to, holders, size, need)
	}
}

// holds reports whether the leader of an epoch may count on a node to have a partition's records up to an offset.
func (n *node) holds(partition int, e model.LeaderEpoch, to model.Offset) bool {
	log := n.disk.logs[partition]
	switch {
	case log == nil, n.lost[partition]: // emptied or damaged since it acknowledged
		return true
	case n.disk.dropped[partition] > e:
		// The node has dropped the replica in an epoch that the leader has not seen yet, and may have begun a new
		// one. LeaderCompleteness checks that no record is lost by that.
		return true
	}
	return n.disk.normal[partition] >= e && (log.synced >= to || n.c.relaxed[partition] && log.EndOffset() >= to)
}

type sequenceKey struct {
	producer model.ProducerID
	epoch    model.ProducerEpoch
	sequence model.Sequence
}

// noDuplicateIdempotent checks that an idempotent producer's batch is committed only once, unless it was deleted.
type noDuplicateIdempotent struct{ seen map[sequenceKey]model.Offset }

func (c *noDuplicateIdempotent) check(k *checkers, partition int, b record.Batch) {
	if b.ProducerID() == model.NoProducerID || b.Attributes().Control() {
		return
	}
	key := keyOfSequence(b)
	// A leader may have forgotten deleted batches (KIP-360).
	if at, twice := c.seen[key]; twice && at >= k.partitions[partition].committed.start {
		k.fail("NoDuplicateIdempotent", "partition %d has sequence %d of producer %d at %d and again at %d",
			partition, key.sequence, key.producer, at, b.BaseOffset())
	}
	c.seen[key] = b.BaseOffset()
}

func keyOfSequence(b record.Batch) sequenceKey {
	return sequenceKey{b.ProducerID(), b.ProducerEpoch(), b.BaseSequence()}
}

// perPartitionOrder checks that an idempotent producer's batches are committed in the order in which it sent them.
type perPartitionOrder struct {
	last map[model.ProducerID]record.Batch
}

func (c *perPartitionOrder) check(k *checkers, partition int, b record.Batch) {
	id := b.ProducerID()
	if id == model.NoProducerID || b.Attributes().Control() {
		return
	}
	last, ok := c.last[id]
	ok = ok && last.BaseOffset() >= k.partitions[partition].committed.start
	if ok && b.ProducerEpoch() <= last.ProducerEpoch() && b.BaseSequence() != last.LastSequence()+1 {
		k.fail("PerPartitionOrder", "partition %d has %s after %s", partition, describe(b), describe(last))
	}
	c.last[id] = b
}

// noAckedLoss checks that an acknowledged batch is committed at the acknowledged offset, unless an unclean election has
// lost it.
type noAckedLoss struct{}

func (noAckedLoss) check(k *checkers, partition int, sent record.Batch, at model.Offset) {
	k.c.stats.Compared++
	l, lost := &k.partitions[partition].committed, k.partitions[partition].Unclean.lost
	if at == model.NoOffset { // a duplicate: the leader knows that it has the batch, but not its offset
		isIt := func(b record.Batch) bool { return b.CRC() == sent.CRC() && b.ProducerID() == sent.ProducerID() }
		if l.start == 0 && len(lost) == 0 && !slices.ContainsFunc(l.batches, isIt) {
			k.fail("NoAckedLoss", "producer %d was told that its sequence %d is in partition %d, and it is not committed there",
				sent.ProducerID(), sent.BaseSequence(), partition)
		}
		return
	}
	i := l.find(at)
	if lost[lostKey{at, sent.CRC()}] {
		return
	}
	if i >= len(l.batches) || l.batches[i].BaseOffset() != at || l.batches[i].CRC() != sent.CRC() {
		k.fail("NoAckedLoss", "producer %d was told that its sequence %d is at %d of partition %d, and it is not committed there",
			sent.ProducerID(), sent.BaseSequence(), at, partition)
	}
}

// readsBelowHighWatermark checks that consumers read only committed batches.
type readsBelowHighWatermark struct{}

func (readsBelowHighWatermark) check(k *checkers, node, partition int, b record.Batch) (committed bool) {
	k.c.stats.Reads++
	l := &k.partitions[partition].committed
	i := l.find(b.BaseOffset())
	committed = i < len(l.batches) && sameBatch(l.batches[i], b)
	if !committed && !k.partitions[partition].Unclean.mayRead(k, node, partition, b) {
		k.fail("ReadsBelowHighWatermark", "node %d gave a consumer %s of partition %d, which is not committed",
			node, describe(b), partition)
	}
	return committed
}

type registration struct {
	node  int
	epoch model.BrokerEpoch
}

// leaseExclusive checks that a fenced broker serves no client. Leases assume clocks that run at the same rate, so the
// check is off once a clock has jumped: the controller may then fence a broker that still holds its lease, and that
// broker's consumers may miss the newest records. The other checkers verify that nothing acknowledged is lost.
type leaseExclusive struct{ fenced map[registration]bool }

func (c *leaseExclusive) setFenced(node int, epoch model.BrokerEpoch, fenced bool) {
	c.fenced[registration{node, epoch}] = fenced
}

func (c *leaseExclusive) check(k *checkers, node int, epoch model.BrokerEpoch, what string) {
	if c.fenced[registration{node, epoch}] && !k.c.clocksDiffer() {
		k.fail("LeaseExclusive", "node %d %s although its registration %d is fenced", node, what, epoch)
	}
}

// electionSafety checks that Raft has at most one leader in a term.
type electionSafety struct{ leaders map[uint64]int }

func (c *electionSafety) check(k *checkers, node int, term uint64) {
	if other, ok := c.leaders[term]; ok && other != node {
		k.fail("ElectionSafety", "nodes %d and %d lead the metadata quorum in term %d", other, node, term)
	}
	c.leaders[term] = node
}

// imagesAgree checks that all nodes have the same metadata image at the same index, from entries or from a snapshot.
type imagesAgree struct{ hashes map[uint64]uint64 }

func (c *imagesAgree) check(k *checkers, node int, index, hash uint64) {
	if other, ok := c.hashes[index]; ok && other != hash {
		k.fail("ImagesAgree", "node %d has another image as of index %d than a node before", node, index)
	}
	c.hashes[index] = hash
}

type replicaKey struct {
	node, partition int
}

// epochsNeverGoBack checks that a replica's leader epoch never decreases, across restarts too.
type epochsNeverGoBack struct {
	seen map[replicaKey]model.LeaderEpoch
}

func (c *epochsNeverGoBack) check(k *checkers, node, partition int, e model.LeaderEpoch) {
	key := replicaKey{node, partition}
	if e < c.seen[key] {
		k.fail("EpochsNeverGoBack", "node %d takes epoch %d of partition %d after %d", node, e, partition, c.seen[key])
	}
	c.seen[key] = e
}
