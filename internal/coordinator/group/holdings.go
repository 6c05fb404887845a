package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/assignor"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// held is a partition, and the epoch in which its member has got it (KIP-1251).
type held struct {
	assignor.Partition
	since int32
}

// holdings are sorted by partition.
type holdings []held

func heldSince(partitions []assignor.Partition, since int32) holdings {
	list := make(holdings, len(partitions))
	for i, p := range partitions {
		list[i] = held{p, since}
	}
	return list
}

// with appends partitions of a topic. The caller sorts.
func (l holdings) with(topic model.TopicID, numbers []int32, since int32) holdings {
	for _, n := range numbers {
		l = append(l, held{assignor.Partition{Topic: topic, Index: model.Partition(n)}, since})
	}
	return l
}

func (l holdings) sorted() holdings {
	slices.SortFunc(l, func(a, b held) int { return assignor.Compare(a.Partition, b.Partition) })
	return slices.CompactFunc(l, func(a, b held) bool { return a.Partition == b.Partition })
}

func (l holdings) find(p assignor.Partition) (held, bool) {
	i, ok := slices.BinarySearchFunc(l, p, func(h held, p assignor.Partition) int { return assignor.Compare(h.Partition, p) })
	if !ok {
		return held{}, false
	}
	return l[i], true
}

// has disregards epochs.
func (l holdings) has(h held) bool {
	_, ok := l.find(h.Partition)
	return ok
}

func (l holdings) without(other holdings) holdings {
	return slices.DeleteFunc(slices.Clone(l), other.has)
}

func (l holdings) partitions() []assignor.Partition {
	list := make([]assignor.Partition, len(l))
	for i, h := range l {
		list[i] = h.Partition
	}
	return list
}

// byTopic returns no empty parts.
func (l holdings) byTopic() (topics []holdings) {
	for first, i := 0, 1; i <= len(l); i++ {
		if i == len(l) || l[i].Topic != l[first].Topic {
			topics, first = append(topics, l[first:i]), i
		}
	}
	return topics
}

func (l holdings) numbers() []int32 {
	list := make([]int32, len(l))
	for i, h := range l {
		list[i] = int32(h.Index)
	}
	return list
}

// named leaves out topics that have been deleted.
func (l holdings) named(image *meta.Image) (list []kmsg.AssignmentTopicPartition) {
	for _, part := range l.byTopic() {
		if t := image.Topics.ByID(part[0].Topic); t != nil {
			list = append(list, kmsg.AssignmentTopicPartition{TopicID: t.ID, Topic: t.Name, Partitions: part.numbers()})
		}
	}
	return list
}
