package partition

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Alarms returns the replicas that lack records, and the records that were set aside, in a fixed order.
func (s *Set) Alarms() []nodeinfo.Alarm {
	var all []nodeinfo.Alarm
	for name, l := range s.losses.snapshot() {
		all = append(all, s.lossAlarm(name, l))
	}
	for _, r := range s.Refills() {
		all = append(all, r.alarm())
	}
	for _, a := range s.existingAsides() {
		all = append(all, s.asideAlarm(a))
	}
	slices.SortFunc(all, func(a, b nodeinfo.Alarm) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Path, b.Path))
	})
	return all
}

func (s *Set) lossAlarm(name model.TopicPartition, l loss) nodeinfo.Alarm {
	d := s.lastDirectoryOf(name)
	alarm := nodeinfo.Alarm{
		Kind: nodeinfo.DamagedReplica, Topic: name.Topic, Partition: int32(name.Partition), Path: d.absolute(name),
		Reason: fmt.Sprintf("The replica is damaged: %v.", l.cause),
	}
	repair := "stop this node, put the files back if you have them, or else bring back the other records with: " +
		printable.Command("chronik log repair %s", alarm.Path)
	switch {
	case l.kind == ofLeader:
		alarm.Kind, alarm.Reason = nodeinfo.CommittedRecordsKept, fmt.Sprintf("This follower keeps its log: %v.", l.cause)
		alarm.Remedy = "Check the leader's disk, and stop that node if it goes on leading. Another replica then takes over."
	case s.replicaCount(name, l.topic) > 1:
		alarm.Remedy = "Start the nodes of the other replicas, from which it is then copied. If they are gone for good, " + repair
	default:
		alarm.Remedy = "There is no other replica: " + repair
	}
	return alarm
}

// lastDirectoryOf returns the log directory that has a partition, or else the one whose checkpoints know most of it. `log repair`
// takes the log's end from those.
func (s *Set) lastDirectoryOf(name model.TopicPartition) *directory {
	if at := s.locationsOf(name); len(at) > 0 {
		return at[0]
	}
	last, end := s.directories[0], model.Offset(0)
	for _, d := range s.directories {
		if expected, err := d.Disk.Expected(name); err == nil && expected.End > end {
			last, end = d, expected.End
		}
	}
	return last
}

func (s *Set) replicaCount(name model.TopicPartition, topic model.TopicID) int {
	if t := s.image.Load().Topics.ByID(topic); t != nil {
		return t.Partitions[name.Partition].ReplicaCount()
	}
	return 0
}
