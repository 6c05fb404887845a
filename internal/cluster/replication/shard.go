package replication

import (
	"encoding/binary"

	"github.com/chronik/chronik/internal/kafka/model"
)

// shardsMax is how many streams a follower opens to one leader at most.
const shardsMax = 8

// Shard is the part of the partitions between two nodes that one stream carries. A stream's goroutines use up to one core at each
// end, so large machines have several. The follower chooses the count, and both ends assign a partition by shardOf.
type Shard struct{ Index, Count int }

// ShardsFor returns how many streams a follower should open to each leader: together about one for every two cores.
func ShardsFor(cores, nodes int) int { return min(max(cores/2/max(nodes-1, 1), 1), shardsMax) }

// shardOf returns the index of a partition's shard. It is part of the protocol. The number is hashed, since a node often leads every
// n-th partition of a topic.
func shardOf(topic model.TopicID, number model.Partition, count int) int {
	const fibonacci = 0x9e3779b97f4a7c15
	hash := (binary.BigEndian.Uint64(topic[8:]) + uint64(number)) * fibonacci
	return int(hash >> 32 * uint64(count) >> 32)
}

func (s Shard) has(topic model.TopicID, number model.Partition) bool {
	return shardOf(topic, number, s.Count) == s.Index
}
