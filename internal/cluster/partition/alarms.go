package partition

import (
	"fmt"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

func (r *LossReporter) alarm(name model.TopicPartition, l loss) nodeinfo.Alarm {
	d := r.lastDirectoryOf(name)
	alarm := nodeinfo.Alarm{
		Kind: nodeinfo.DamagedReplica, Topic: name.Topic, Partition: int32(name.Partition), Path: d.absolute(name),
		Reason: fmt.Sprintf("The replica is damaged: %v.", l.cause),
	}
	repair := "stop this node, put the files back if you have them, or else bring back the other records with: " +
		printable.Command("chronik log repair %s", alarm.Path)
	switch {
	case l.kind == lifecycle.OfLeader:
		alarm.Kind, alarm.Reason = nodeinfo.CommittedRecordsKept, fmt.Sprintf("This follower keeps its log: %v.", l.cause)
		alarm.Remedy = "Check the leader's disk, and stop that node if it goes on leading. Another replica then takes over."
	case r.replicaCount(name, l.topic) > 1:
		alarm.Remedy = "Start the nodes of the other replicas, from which it is then copied. If they are up and no leader is elected, " +
			"too few are whole: an unclean leader election takes the best one. If they are gone for good, " + repair
	default:
		alarm.Remedy = "There is no other replica: " + repair
	}
	return alarm
}

// lastDirectoryOf returns the log directory that has a partition, or else the one whose offset files know most of it. `log repair`
// takes the log's end from those.
func (r *LossReporter) lastDirectoryOf(name model.TopicPartition) *directory {
	if at := r.table.entry(name).at; len(at) > 0 {
		return at[0]
	}
	last, end := r.dirs.all[0], model.Offset(0)
	for _, d := range r.dirs.all {
		if expected, err := d.Disk.Expected(name); err == nil && expected.End > end {
			last, end = d, expected.End
		}
	}
	return last
}

func (r *LossReporter) replicaCount(name model.TopicPartition, topic model.TopicID) int {
	if t := r.image.Load().Topics.ByID(topic); t != nil {
		return t.Partitions[name.Partition].ReplicaCount()
	}
	return 0
}
