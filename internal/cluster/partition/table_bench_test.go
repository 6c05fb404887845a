package partition

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// BenchmarkSerialLookup is the time that finding a partition takes, under a lock that all of a node's requests share.
func BenchmarkSerialLookup(b *testing.B) {
	const partitions = 1000
	t := newTable()
	for i := range model.Partition(partitions) {
		t.byID[partitionID{topicID, i}] = new(Partition)
	}
	b.RunParallel(func(pb *testing.PB) {
		for i := model.Partition(0); pb.Next(); i++ {
			if t.find(partitionID{topicID, i % partitions}) == nil {
				b.Error("a partition is missing")
			}
		}
	})
}
