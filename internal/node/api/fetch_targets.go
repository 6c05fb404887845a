package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/server"
)

// fetchTarget is this node's replica of a fetched partition, or the error that the client gets.
type fetchTarget struct {
	name   model.TopicPartition
	counts *topicCounts // nil where there is no such topic
	local  *partition.Partition
	err    error
}

// refusedBytesMax bounds the memory that a session may use for partitions that fail. Any client can name any number of
// those, and a session outlives its connection.
const refusedBytesMax = 64 << 10

// fetchConditions is what the answer for a partition depends on, besides the partition and its entry in the request.
type fetchConditions struct {
	image     uint64 // its index; it has the topics, ACLs and racks
	conn      *server.ConnInfo
	version   int16
	isolation int8
	rack      string
}

// lookUpTargets looks up the partitions of a plan that are active. It evicts a session that exceeds refusedBytesMax.
func (c call) lookUpTargets(plan fetchPlan, r *kmsg.FetchRequest) {
	set := &plan.session.partitions
	conditions := fetchConditions{image: c.image.Index, conn: c.Conn, version: r.Version, isolation: r.IsolationLevel, rack: r.Rack}
	if plan.incremental && conditions != set.conditions {
		set.activateAll()
	}
	set.conditions = conditions
	set.collectChanges()
	refused := 0
	for _, p := range set.active {
		t := c.fetchTarget(p.key)
		if t.local != p.local {
			set.unwatch(p)
		}
		p.fetchTarget, p.caughtUp = t, false
		if t.err != nil {
			refused += partitionBytes + len(p.key.topic)
		}
	}
	if refused > refusedBytesMax {
		c.h.sessions.evict(plan)
	}
}

func (c call) fetchTarget(key fetchKey) fetchTarget {
	topic, err := c.topicByNameOrID(13, key.topic, key.id)
	if err != nil {
		return fetchTarget{err: err}
	}
	t := fetchTarget{name: topicPartition(topic.Name, key.partition), counts: c.h.topics.of(topic.ID)}
	t.local, t.err = c.localPartition(t.name)
	return t
}
