package partition

import "github.com/chronik/chronik/internal/metadata/controller"

// AddUnfit adds to a report the replicas of a Set that cannot do all of a leader's work (ADR 40). It does not touch the disk, and looks
// at the open partitions only while some of the log directories are full.
func AddUnfit(report *controller.Fitness, s *Set) {
	full := 0
	for _, d := range s.directories {
		if d.Disk.Full() != nil {
			full++
		}
	}
	if full == len(s.directories) {
		report.Grade = max(report.Grade, controller.Unwritable)
	} else if full > 0 {
		for p := range s.All() {
			if p.Full() != nil {
				report.Add(controller.PartitionRef{Topic: p.topic, Partition: p.name.Partition}, controller.Unwritable)
			}
		}
	}
	for name := range s.EachOffline {
		if t := s.image.Load().Topics.ByName(name.Topic); t != nil {
			report.Add(controller.PartitionRef{Topic: t.ID, Partition: name.Partition}, controller.Stuck)
		}
	}
	for name, l := range s.losses.snapshot() {
		switch ref := (controller.PartitionRef{Topic: l.topic, Partition: name.Partition}); {
		case l.kind == partlyUnreadable:
			report.Add(ref, controller.Unreadable)
		case l.kind == unusable && s.Offline(name) == nil: // it has failed, and is not closed yet
			report.Add(ref, controller.Stuck)
		}
	}
}
