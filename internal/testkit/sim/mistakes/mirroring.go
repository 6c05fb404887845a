package mistakes

const mirrorDir = "internal/mirror"

// mirroring returns the mistakes of mirrors, which the model test finds with two clusters. A comment names the report of a
// system that has had the bug.
func mirroring() []Mistake {
	all := []Mistake{
		// apache/kafka#8730
		modelled("offset-zero-not-mirrored", "does not copy a group's offset if it is 0", "offsets",
			Edit{mirrorDir + "/site/source_groups.go", `case p.Offset < 0:`, `case p.Offset <= 0:`},
		),
		// redpanda-data/connect#3503
		modelled("moved-group-overwritten", "writes the source's offsets over those of a group that has moved", "offsets",
			Edit{mirrorDir + "/follow/groups.go", `&& !site.HasMoved(mirror, key.Group, key.Topic)`, `&& mirror != nil`},
			Edit{mirrorDir + "/site/moved.go", `m.write(ctx, c, false)`, `m.write(ctx, c, true)`},
		),
		// confluentinc/kcp#381
		modelled("last-commits-not-copied", "promotes topics and moves groups without the groups' last commits", "offsets",
			Edit{mirrorDir + "/promote/idle.go", `return end.Offset, ok`, `return end.Offset, ok && false`},
		),
		// redpanda-data/redpanda#31659
		modelled("producer-ids-shared", "hands out the producer ids that the source does", "producer-id",
			Edit{controllerDir + "/mirrors.go", `Next: own.First,`, `Next: image.NextProducerID,`},
			Edit{controllerDir + "/mirrors.go", `ProducerRange: own}`, `}`},
			Edit{mirrorDir + "/fetch/rules/rules.go", `&& own.Collides(id)`, `&& false`},
		),
		// confluentinc/librdkafka#4796
		modelled("epoch-behind-the-source", "lets a mirror's leader epochs be lower than the source's", "rewound",
			Edit{controllerDir + "/mirrored_logs.go", `if ours < source+EpochLead {`, `if false {`},
		),
		modelled("moved-consumer-rewound", "answers for the source's leader epochs from the mirror's own history", "rewound",
			Edit{partitionDir + "/mirror_epochs.go", `if ok && theirs.EndOffset >= own.EndOffset {`, `if ok && false {`},
		),
		// confluentinc/kcp#371
		modelled("failover-only-accepted", "answers a failover before the topics take writes", "switch",
			Edit{mirrorDir + "/failover/job.go", `j.MakeWritable(ctx, meta.EventFailOver, p.selected, ends)`, `ctx.Err()`},
		),
	}
	for i := range all {
		all[i].Mirrored = true
	}
	// apache/kafka#23091
	return append(all, Mistake{
		Name: "gap-unnoticed", What: "skips records that the source has deleted before they were copied",
		Package: modelDir, Test: "TestScenarios/mirror-there-and-back",
		Edits: []Edit{{mirrorDir + "/fetch/rules/decide.go", `f.SkipGaps, f.Log.SkipGap:`, `true:`}},
	})
}
