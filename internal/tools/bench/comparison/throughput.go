package comparison

import "github.com/chronik/chronik/internal/tools/bench/report"

// throughputShapes returns the loads that produce and consume at full speed.
func throughputShapes() []Shape {
	return []Shape{
		{
			Name: "100 B, at full speed, 6 partitions", Short: "small", Topic: "small", Partitions: 6, RecordBytes: 100,
			lines: []line{
				{what: "100 B, at full speed, 6 partitions", unit: "records/s", better: report.More,
					of: rate, bounded: true, goals: ratioGoal(3)},
			},
		},
		{
			Name: "1 KiB, at full speed, 12 partitions", Short: "large", Topic: "large", Partitions: 12, RecordBytes: 1024,
			lines: []line{
				{what: "1 KiB, at full speed, 12 partitions", unit: "records/s", better: report.More,
					of: rate, bounded: true, goals: ratioGoal(3)},
				{what: "1 KiB, at full speed: nodes' CPU time", unit: "s/GB", better: report.Less, of: cpuPerGB, goals: ratioGoal(0.2)},
				{what: "1 KiB, at full speed: memory of a node", unit: "MB", better: report.Less, of: residentMB, goals: valueGoal(150)},
			},
		},
		{
			Name: "read 1 KiB, hot, 12 partitions", Short: "read", Reads: true, Topic: "large", Partitions: 12, RecordBytes: 1024,
			base: "large",
			lines: []line{
				{what: "read 1 KiB, hot, 12 partitions", unit: "records/s", better: report.More, of: rate, goals: ratioGoal(2)},
			},
		},
	}
}
