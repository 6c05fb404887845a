package sim

import (
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// throttleKey identifies the replication of one partition to one follower.
type throttleKey struct {
	partition int
	to        model.NodeID
}

// applyThrottles takes the throttles from a newer image.
func (p *process) applyThrottles(delta meta.Delta, image *meta.Image) {
	p.gate.SetRates(throttle.RatesOf(image, p.node.id()), p.clock())
	if len(delta.Configs) == 0 {
		return
	}
	for i, h := range p.replicas {
		if h != nil {
			h.values = p.valuesOf(image, i)
		}
	}
	p.resumeSending(p.gate.Release())
}

func (p *process) valuesOf(image *meta.Image, partition int) settings.TopicValues {
	values, err := settings.Layers{
		Topic: image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: p.c.topics[partition]}), ReplicationFactor: 1,
	}.TopicValues()
	if err != nil {
		panic(err) // what AlterConfigs accepts is valid
	}
	return values
}

// throttled reports whether batches for a follower must wait for a throttle. If not, it counts them as sent.
func (p *process) throttled(i int, h *hostedReplica, to model.NodeID, batches []record.Batch) bool {
	k := throttleKey{i, to}
	if !h.machine.Outside(to) {
		p.gate.Leave(k, to)
		return false
	}
	f := throttle.Flow{Follower: to}
	f.AsLeader, f.AsFollower = h.values.Throttled(0, int32(p.node.index), int32(to))
	if _, ok := p.gate.Admit(k, f, p.clock()); !ok {
		p.c.stats.Throttled++
		p.c.checkers.ThrottleSparesISR.check(p.c.checkers, p, i, to)
		p.armThrottle()
		return true
	}
	bytes := 0
	for _, b := range batches {
		bytes += len(b)
	}
	p.gate.Sent(f, bytes, p.clock())
	return false
}

// armThrottle sets a timer that resumes the waiting followers when the throttle allows.
func (p *process) armThrottle() {
	if next, ok := p.gate.Next(); ok {
		p.arm(&p.throttleAlarm, next, func() {
			p.resumeSending(p.gate.Call(p.clock()))
			p.armThrottle()
		})
	}
}

func (p *process) resumeSending(keys []throttleKey) {
	for _, k := range keys {
		if p.dead || p.w.halted {
			return
		}
		if p.replicas[k.partition] != nil {
			p.push(k.partition)
		}
	}
}

// throttleSparesISR checks that no throttle delays a follower that a commit may wait for: a member of the ISR, or of a
// proposed ISR that may already be in force.
type throttleSparesISR struct{}

func (throttleSparesISR) check(k *checkers, p *process, partition int, to model.NodeID) {
	view := p.replicas[partition].machine.View()
	if slices.Contains(view.ISR(), to) {
		k.fail("ThrottleSparesISR", "node %d holds back what node %d, in sync, is to get of partition %d", p.node.index, to, partition)
	}
	for _, proposed := range k.c.proposed[partition] {
		if proposed.partitionEpoch == view.PartitionEpoch && slices.Contains(proposed.isr, to) {
			k.fail("ThrottleSparesISR", "node %d holds back what node %d, proposed for the set, is to get of partition %d",
				p.node.index, to, partition)
		}
	}
}

// throttle sets a replication throttle, as kafka-reassign-partitions does, or removes all throttles.
func (c *cluster) throttle() {
	if c.w.chance(0.25) {
		c.endThrottle()
		return
	}
	i := c.w.rng.IntN(len(c.topics))
	listed := [2]string{"*", "*"}
	switch c.w.rng.IntN(4) {
	case 0:
		listed[0] = ""
	case 1:
		listed[1] = ""
	case 2:
		listed[1] = "0:" + strconv.Itoa(c.w.rng.IntN(len(c.nodes)))
	}
	rate := strconv.Itoa(pick(c.w.rng, 0, 20, 200, 2000))
	c.w.note(-1, "partition %d: replication is throttled to "+rate, int64(i))
	c.throttled = true
	c.submitBriefly(alterThrottles(c.topics[i:i+1], &listed[0], &listed[1], &rate), func(image *meta.Image) bool {
		return c.healing || image.Configs.Of(brokerDefaults)["leader.replication.throttled.rate"] == rate
	})
}

var brokerDefaults = meta.Resource{Type: meta.BrokerResource}

// endThrottle removes all throttles.
func (c *cluster) endThrottle() {
	c.w.note(-1, "no replication is throttled")
	c.submitBriefly(alterThrottles(c.topics, nil, nil, nil), func(image *meta.Image) bool {
		return len(image.Configs.Of(brokerDefaults)) == 0
	})
}

// healThrottles keeps removing throttles until they are gone, and for at least five seconds, since an earlier request to set one may be
// decided late.
func (c *cluster) healThrottles() {
	if !c.throttled {
		return
	}
	end := c.w.now + 5*time.Second
	c.submitUntil(alterThrottles(c.topics, nil, nil, nil), func(image *meta.Image) bool {
		return c.w.now > end && len(image.Configs.Of(brokerDefaults)) == 0
	})
}

// alterThrottles returns the command that sets the throttled replicas of topics and the brokers' rate. A nil value
// deletes its setting.
func alterThrottles(topics []string, leaders, followers, rate *string) controller.AlterConfigs {
	op := func(name string, value *string) controller.ConfigOp {
		if value == nil {
			return controller.ConfigOp{Name: name, Op: controller.DeleteConfig}
		}
		return controller.ConfigOp{Name: name, Value: value}
	}
	command := controller.AlterConfigs{Resources: []controller.AlterResource{{Resource: brokerDefaults, Ops: []controller.ConfigOp{
		op("leader.replication.throttled.rate", rate), op("follower.replication.throttled.rate", rate),
	}}}}
	for _, topic := range topics {
		command.Resources = append(command.Resources, controller.AlterResource{
			Resource: meta.Resource{Type: meta.TopicResource, Name: topic}, Ops: []controller.ConfigOp{
				op("leader.replication.throttled.replicas", leaders), op("follower.replication.throttled.replicas", followers),
			}})
	}
	return command
}
