package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// This file has the faults that are actions of an administrator.

func (c *cluster) changeMinInsync() {
	i := c.w.rng.IntN(len(c.topics))
	c.setTopicConfig(i, "min.insync.replicas", strconv.Itoa(1+c.w.rng.IntN(c.plan.factor)))
}

func (c *cluster) setTopicConfig(i int, name, value string) {
	c.w.note(-1, "partition %d: "+name+" becomes "+value, int64(i))
	c.setTopicConfigs(i, map[string]string{name: value})
}

func (c *cluster) setTopicConfigs(i int, values map[string]string) {
	change := controller.AlterResource{Resource: meta.Resource{Type: meta.TopicResource, Name: c.topics[i]}}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		change.Ops = append(change.Ops, controller.ConfigOp{Name: name, Value: new(values[name])})
	}
	c.submitBriefly(controller.AlterConfigs{Resources: []controller.AlterResource{change}}, func(image *meta.Image) bool {
		now := image.Configs.Of(change.Resource)
		return !slices.ContainsFunc(change.Ops, func(op controller.ConfigOp) bool { return now[op.Name] != *op.Value })
	})
}

// reassign moves a partition to random replicas, perhaps one more or fewer, or cancels its reassignment.
func (c *cluster) reassign() {
	i := c.w.rng.IntN(len(c.topics))
	var to []model.NodeID
	if !c.w.chance(0.2) {
		order := c.w.rng.Perm(len(c.nodes))
		for _, n := range order[:min(len(order), max(1, c.plan.factor-1+c.w.rng.IntN(3)))] {
			to = append(to, model.NodeID(n))
		}
	}
	c.move(i, to)
}

// move reassigns a partition to other replicas; nil cancels its reassignment.
func (c *cluster) move(i int, to []model.NodeID) {
	c.w.note(-1, fmt.Sprintf("partition %d is to move to %v", i, to))
	move := controller.Reassign{Topic: c.topics[i], Replicas: to}
	c.submitBriefly(controller.AlterReassignments{Partitions: []controller.Reassign{move}}, func(image *meta.Image) bool {
		t := image.Topics.ByName(c.topics[i])
		return t != nil && slices.Equal(t.Partitions[0].Target(), to)
	})
}

// moveThereAndBack removes a replica from a node whose metadata lags, and adds it again at once. Meanwhile the node's
// messages describe a log that it is about to delete.
func (c *cluster) moveThereAndBack() {
	i := c.w.rng.IntN(len(c.topics))
	part := c.partition(i)
	if part == nil || part.Reassigning() || len(part.Replicas) < 2 {
		return
	}
	was := part.Replicas
	gone := was[1+c.w.rng.IntN(len(was)-1)]
	c.lagMetadata(c.nodes[gone])
	c.move(i, slices.DeleteFunc(slices.Clone(was), func(n model.NodeID) bool { return n == gone }))
	tries := 0
	var back func()
	back = func() {
		tries++
		if !slices.Contains(c.partition(i).Replicas, gone) {
			c.move(i, was)
		} else if tries < 200 && !c.healing {
			c.w.after(5*time.Millisecond, back)
		}
	}
	back()
}

// preferLeaders requests a preferred leader election for all partitions.
func (c *cluster) preferLeaders() {
	c.w.note(-1, "the first replicas are to lead")
	for p := range c.controllers() {
		p.submit(controller.PreferLeaders{All: true})
	}
}

// changeMembers changes the metadata quorum's voters by one or two. New voters are promoted from learners.
func (c *cluster) changeMembers() {
	for p := range c.controllers() {
		if !p.machine.CanDecide() {
			continue
		}
		change := c.memberChange(p)
		if err := p.machine.ChangeMembers(nil, change); err == nil {
			c.stats.MemberChanges++
			c.w.note(p.node.index, "changes the quorum's members")
			p.processReady()
		}
	}
}

func (c *cluster) memberChange(p *process) quorum.Change {
	members := p.machine.Members()
	voters, learners := members.Voters, members.Learners
	var change quorum.Change
	switch {
	case len(learners) > 0:
		change.Promote = learners[:1]
		if len(voters) > 3 && c.w.chance(0.5) {
			change.Remove = []model.NodeID{voters[c.w.rng.IntN(len(voters))]}
		}
	case len(voters) > 3 && c.w.chance(0.5):
		change.Remove = []model.NodeID{voters[c.w.rng.IntN(len(voters))]}
	case len(voters) > 3:
		change.Demote = []model.NodeID{voters[c.w.rng.IntN(len(voters))]}
	}
	return change
}

// addLearners keeps adding nodes that are not in the metadata quorum as learners.
func (c *cluster) addLearners() {
	if c.w.halted {
		return
	}
	for p := range c.controllers() {
		if !p.machine.CanDecide() {
			continue
		}
		members := p.machine.Members()
		known := slices.Concat(members.Voters, members.Learners)
		for _, other := range c.nodes {
			if !slices.Contains(known, other.id()) {
				if err := p.machine.ChangeMembers(nil, quorum.Change{Learn: []model.NodeID{other.id()}}); err == nil {
					p.processReady()
				}
				break
			}
		}
	}
	c.w.after(150*time.Millisecond, c.addLearners)
}

// deleteRecords advances a partition's log start on its leader, at most to the high watermark.
func (c *cluster) deleteRecords() {
	i := c.w.rng.IntN(len(c.topics))
	if i >= c.plan.partitions {
		return // coordinators' topics are compacted instead
	}
	p := c.leaderNode().process
	if p == nil || p.node.paused || p.replicas[i] == nil {
		return
	}
	h := p.replicas[i]
	l, mark := &c.checkers.partitions[i].committed, h.machine.HighWatermark()
	_, leads := h.machine.Leads()
	if c.store != nil && leads && l.find(mark) > 0 { // the other runs are those of a release without starts in the metadata
		p.advanceLogStart(i, l.batches[c.w.rng.IntN(l.find(mark))].NextOffset())
	}
	if c.store != nil || !leads || mark <= h.log.start {
		return
	}
	to := h.log.start + model.Offset(c.w.rng.Int64N(int64(h.machine.HighWatermark()-h.log.start)))
	h.log.advanceStart(to)
	l.start = max(l.start, h.log.start)
}

// balance runs the balancer for five seconds on random partition sizes, as an active controller does with
// balancer.enable. Each command is sent once, to whichever node is the controller by then.
func (c *cluster) balance() {
	const (
		looks    = 100
		interval = 50 * time.Millisecond
	)
	keeper := balance.NewBalancer(0, interval)
	sizes := make(map[string]int64, len(c.topics))
	for _, topic := range c.topics {
		sizes[topic] = int64(1+c.w.rng.IntN(16)) << 30
	}
	c.w.note(-1, "the cluster balances itself")
	left := looks
	var look func()
	look = func() {
		view := controller.BalanceCluster(c.newest)
		for i := range view.Partitions {
			view.Partitions[i].Bytes = sizes[view.Partitions[i].Name.Topic]
		}
		decision := keeper.Survey(c.w.clock(), view)
		for _, m := range decision.Begin {
			c.w.note(-1, fmt.Sprintf("%s is to move to %v: %s", m.Partition, m.To, m.Reason))
		}
		for _, command := range controller.BalanceCommands(&decision) {
			for p := range c.controllers() {
				p.submit(command)
			}
		}
		left--
		if left > 0 && !c.healing {
			c.w.after(interval, look)
		}
	}
	look()
}
