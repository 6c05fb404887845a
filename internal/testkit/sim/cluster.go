package sim

import (
	"fmt"
	"hash/fnv"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// cluster is the state of one run: nodes, network, clients and checkers. Each topic has one partition, so an index into
// topics also names a partition.
type cluster struct {
	w        *world
	net      *network
	store    *store // nil if the run has none
	nodes    []*node
	checkers *checkers
	stats    Stats
	plan     *plan

	topics  []string
	relaxed []bool // by partition: flush.messages lets it acknowledge unsynced data

	producers []*producer
	consumers []*consumer

	// The partitions of __transaction_state, __consumer_offsets and __share_group_state; -1 if the run has none.
	txnLog, offsets, shareState int
	transactions                transactions
	// instances and inputs are set in runs with a group.
	instances []*appInstance
	inputs    inputs

	timing    timing
	snapshots quorum.SnapshotLimits
	slowReads float64

	// newest is the newest image that any node has published.
	newest *meta.Image
	// crashAfter is, by node, the number of crash points until a planned crash; 0 if none is planned.
	crashAfter []int
	// proposed has the ISRs that leaders have recently proposed, by partition.
	proposed [][]proposal
	healing  bool // the fault phase is over
	// throttled is set once a replication throttle has been requested.
	throttled bool
}

// timing has a broker's timeouts, in the same proportions as in production.
type timing struct {
	heartbeat, lease, lag time.Duration
	supervisor            controller.Timing
}

func defaultTiming() timing {
	return timing{
		heartbeat: 250 * time.Millisecond, lease: 1500 * time.Millisecond, lag: 2 * time.Second,
		supervisor: controller.Timing{Session: 2 * time.Second, Retry: 500 * time.Millisecond, Unclean: 500 * time.Millisecond},
	}
}

func newCluster(w *world, pl *plan) *cluster {
	c := &cluster{
		w: w, plan: pl, timing: defaultTiming(),
		snapshots: quorum.SnapshotLimits{Bytes: 1 << 30, Entries: pl.snapshotEntries, Keep: uint64(pl.snapshotEntries / 4)},
		slowReads: pl.slowReads, newest: new(meta.Image), crashAfter: make([]int, pl.nodes),
	}
	if pl.autoLeaderRebalance {
		c.timing.supervisor.Prefer = time.Second
	}
	for i := range pl.partitions {
		c.topics = append(c.topics, "t"+strconv.Itoa(i))
		c.relaxed = append(c.relaxed, pl.relaxed && i == pl.partitions-1)
	}
	c.txnLog = c.maybeAddTopic(transaction.StateTopic, pl.transactional != nil)
	c.offsets = c.maybeAddTopic(group.OffsetsTopic, pl.transactional != nil || pl.group != nil)
	c.shareState = c.maybeAddTopic(sharestate.Topic, pl.group != nil && pl.group.kind == shareGroup)
	c.proposed = make([][]proposal, len(c.topics))
	c.net = newNetwork(c, pl.nodes)
	c.net.delay.min, c.net.delay.max = 100*time.Microsecond, pl.delayMax
	if pl.tiered != nil {
		c.store = &store{c: c, objects: map[string]*object{}}
	}
	c.checkers = newCheckers(c, len(c.topics))
	voters := make([]model.NodeID, pl.voters)
	for i := range voters {
		voters[i] = model.NodeID(i)
	}
	for i := range pl.nodes {
		n := &node{c: c, index: i, lost: make([]bool, len(c.topics)), rack: pl.rack(i)}
		n.disk = &disk{
			w: w, directory: c.newID(), logs: make([]*partitionLog, len(c.topics)),
			normal:         slices.Repeat([]model.LeaderEpoch{model.NoLeaderEpoch}, len(c.topics)),
			highWatermarks: make([]model.Offset, len(c.topics)), dropped: make([]model.LeaderEpoch, len(c.topics)),
		}
		n.disk.latency.min, n.disk.latency.max = 100*time.Microsecond, pl.syncMax
		if i < pl.voters {
			n.disk.raft = newRaftDisk(voters)
		} else {
			n.disk.raft = newRaftDisk(nil)
		}
		c.nodes = append(c.nodes, n)
	}
	return c
}

// maybeAddTopic adds a coordinator's topic if the run needs it, and returns its partition, or -1.
func (c *cluster) maybeAddTopic(name string, needed bool) int {
	if !needed {
		return -1
	}
	c.topics, c.relaxed = append(c.topics, name), append(c.relaxed, false)
	return len(c.topics) - 1
}

// newID draws a UUID from the run's random source.
func (c *cluster) newID() model.UUID {
	var u model.UUID
	for i := range u {
		u[i] = byte(c.w.rng.Uint32())
	}
	u[0] |= 1
	return u
}

// observe checks an image that a node has published, and records what has changed if it is the newest so far.
func (c *cluster) observe(node int, image *meta.Image) {
	h := fnv.New64a()
	h.Write(meta.EncodeSnapshot(image))
	c.checkers.ImagesAgree.check(c.checkers, node, image.Index, h.Sum64())
	if image.Index <= c.newest.Index {
		return
	}
	old := c.newest
	c.newest = image
	if image.Bucket.Newest != old.Bucket.Newest {
		c.checkers.Tiers.checkPoint(c.checkers, &image.Bucket)
	}
	delta := meta.Diff(old, image)
	for _, id := range delta.Brokers {
		before, now := old.Brokers.ByID(id), image.Brokers.ByID(id)
		if before != nil && (now == nil || now.Epoch != before.Epoch) {
			c.checkers.LeaseExclusive.setFenced(int(id), before.Epoch, true)
		}
		if now != nil {
			c.checkers.LeaseExclusive.setFenced(int(id), now.Epoch, now.Fenced)
			if now.Fenced && before != nil && !before.Fenced && before.Epoch == now.Epoch {
				c.stats.Fenced++
				c.w.note(-1, "broker %d fenced", int64(id))
			}
		}
	}
	for _, change := range delta.Changed {
		c.observePartition(old, image, change.Topic)
	}
}

func (c *cluster) observePartition(old, image *meta.Image, topic *meta.Topic) {
	i := c.partitionOf(topic.Name)
	was, is := old.Topics.ByID(topic.ID), &topic.Partitions[0]
	if was == nil {
		return
	}
	before := &was.Partitions[0]
	c.checkers.partitions[i].Moves.check(c.checkers, i, before, is)
	if c.store != nil {
		c.checkers.Tiers.checkChange(c.checkers, i, old, image)
	}
	if isUnclean(before, is) {
		c.w.note(-1, fmt.Sprintf("partition %d: an unclean election, %v in sync before", i, before.ISR))
		c.checkers.UncleanElections.check(c.checkers, i, old, image, topic)
		c.checkers.partitions[i].Unclean.pendingEpoch = before.LeaderEpoch + 1
	}
	if len(before.ISR) != len(is.ISR) {
		c.stats.ISRChanges++
		c.w.note(-1, "partition %d: %d in sync", int64(i), int64(len(is.ISR)))
	}
	if len(is.Lost) > len(before.Lost) {
		c.stats.LostMembers++
		c.w.note(-1, "partition %d: a member is lost", int64(i))
	}
	if len(is.Lost) < len(before.Lost) {
		c.stats.Readmitted++
	}
	if before.Reassigning() && !is.Reassigning() {
		c.stats.Moves++
		c.w.note(-1, fmt.Sprintf("partition %d is on %v", i, is.Replicas))
	}
	if is.LeaderEpoch != before.LeaderEpoch {
		c.w.note(-1, "partition %d: epoch %d, leader %d", int64(i), int64(is.LeaderEpoch), int64(is.Leader))
	}
}

func (c *cluster) partitionOf(topic string) int { return slices.Index(c.topics, topic) }

// partition returns a partition's state in the newest image, or nil if its topic does not exist yet.
func (c *cluster) partition(i int) *meta.Partition {
	if topic := c.newest.Topics.ByName(c.topics[i]); topic != nil {
		return &topic.Partitions[0]
	}
	return nil
}

// leaderKnownTo returns a partition's leader according to a node's metadata, or a random node if it knows none.
func (c *cluster) leaderKnownTo(node, partition int) int {
	if p := c.nodes[node].process; p != nil && !c.nodes[node].paused {
		if topic := p.image.Topics.ByName(c.topics[partition]); topic != nil {
			if leader := topic.Partitions[0].Leader; leader != model.NoNode {
				return int(leader)
			}
		}
	}
	return c.w.rng.IntN(len(c.nodes))
}

// submitUntil submits a command to the controller, as an administrator would, and repeats it until done is true of the
// newest image.
func (c *cluster) submitUntil(submitUntil controller.Command, done func(*meta.Image) bool) {
	var again func()
	again = func() {
		if done(c.newest) || c.w.halted {
			return
		}
		for p := range c.controllers() {
			p.submit(submitUntil)
		}
		c.w.after(400*time.Millisecond, again)
	}
	again()
}

// submitBriefly is submitUntil with at most three attempts.
func (c *cluster) submitBriefly(command controller.Command, done func(*meta.Image) bool) {
	tries := 0
	c.submitUntil(command, func(image *meta.Image) bool {
		tries++
		return tries > 3 || done(image)
	})
}

// controllers yields the processes that consider themselves the metadata quorum's leader and are not paused.
func (c *cluster) controllers() iter.Seq[*process] {
	return func(yield func(*process) bool) {
		for _, n := range c.nodes {
			if p := n.process; p != nil && !n.paused && p.machine.Leads() && !yield(p) {
				return
			}
		}
	}
}

// createTopics creates the run's topics once all brokers are unfenced.
func (c *cluster) createTopics() {
	live := 0
	for b := range c.newest.Brokers.All() {
		if !b.Fenced {
			live++
		}
	}
	if live < len(c.nodes) {
		c.w.after(100*time.Millisecond, c.createTopics)
		return
	}
	command := controller.CreateTopics{}
	for i, name := range c.topics {
		configs := map[string]*string{"min.insync.replicas": new(strconv.Itoa(c.plan.minInsync))}
		if c.relaxed[i] {
			configs["flush.messages"] = new("1000000")
		}
		if c.store != nil && i < c.plan.partitions {
			for name, value := range c.plan.tiered.topicSettings(i) {
				configs[name] = &value
			}
		} else if c.store != nil {
			configs["cleanup.policy"] = new("compact")
		}
		command.Topics = append(command.Topics, controller.CreateTopic{
			Name: name, Partitions: 1, ReplicationFactor: int16(c.plan.factor), Configs: configs,
		})
	}
	c.submitUntil(command, func(i *meta.Image) bool { return i.Topics.Len() == len(c.topics) })
	if c.store != nil {
		named := controller.UpdateBucket{Next: meta.Bucket{Generation: 1, ID: bucketID}}
		c.submitUntil(named, func(i *meta.Image) bool { return i.Bucket.ID != "" })
	}
}
