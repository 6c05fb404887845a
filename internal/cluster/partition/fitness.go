package partition

import (
	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// AddUnfit adds to a report the replicas of a Set that cannot do all of a leader's work (ADR 40). It does not touch the disk, and looks
// at the open partitions only while some of the log directories are full.
func AddUnfit(report *controller.Fitness, s *Set) {
	full := 0
	for _, d := range s.Dirs.all {
		if d.Disk.Full() != nil {
			full++
		}
		for _, log := range d.Disk.DamagedLogs() {
			if p := s.Get(log.TopicPartition()); p != nil && len(log.Damage()) > 0 {
				report.Add(controller.PartitionRef{Topic: p.topic, Partition: p.name.Partition}, controller.Unreadable)
			}
		}
	}
	if full == len(s.Dirs.all) {
		report.Grade = max(report.Grade, controller.Unwritable)
	} else if full > 0 {
		for p := range s.All() {
			if p.Full() != nil {
				report.Add(controller.PartitionRef{Topic: p.topic, Partition: p.name.Partition}, controller.Unwritable)
			}
		}
	}
	for name, e := range s.table.troubled() {
		switch ref := (controller.PartitionRef{Topic: e.topic, Partition: name.Partition}); {
		case e.offline != nil:
			report.Add(ref, controller.Stuck)
		case e.loss.kind == lifecycle.PartlyUnreadable:
			report.Add(ref, controller.Unreadable)
		}
	}
}
