package mistakes

const modelDir = "internal/testkit/modeltest"

// modelled returns a mistake that the model test finds, as a failure of the given kind.
func modelled(name, what, kind string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Package: modelDir, Test: "TestSeeds", Kind: kind, Edits: edits}
}

// nodes returns the mistakes in how deletion, retention and compaction interact with replication. They show
// only on complete nodes.
func nodes() []Mistake {
	return []Mistake{
		modelled("start-inside-batch-refused", "refuses the leader's first batch if the log start offset is inside it", "stuck",
			Edit{storageDir + "/append_follower.go", `case want == l.start &&`, `case false &&`},
		),
		modelled("epochs-not-marked", "lets a follower assume that an epoch begins at the first batch left by compaction", "epoch",
			Edit{partitionDir + "/replication.go", `s.p.log().MarkEpochs(o.End, read.Batches)`, `read.Batches`},
		),
		modelled("tombstones-missed", "lets a follower continue that has missed a tombstone which the leader removed", "deleted-key",
			Edit{replicaDir + "/position.go", `reply.End < removedTo && !p.continues`, `reply.End < removedTo && false`},
		),
		// Clients rarely see this one: the replica finds that nobody has deleted its records, and is copied again.
		tested("stale-retention", "lets each replica apply retention with its own, possibly stale, settings",
			modelDir, "TestScenarios/outdated-retention",
			Edit{partitionDir + "/retention.go", `if due = keepExpired(due, parallelism, startOf); len(due) == 0`, `due = keepExpired(due, parallelism, startOf)
	for _, d := range due {
		_ = d.Partition.advanceOwnStart(d.Before, d.epoch)
	}
	if len(due) == 0`},
			Edit{partitionDir + "/retention.go", `:= state.Start, state.Leading`, `:= state.Start, true`},
		),
		modelled("start-not-committed", "acknowledges DeleteRecords when only the leader has the new log start offset", "start-back",
			Edit{partitionDir + "/log_start.go", `if !r.startsInMetadata.Load() {`, `if true {`},
		),
		modelled("delete-by-stale-mark", "answers DeleteRecords on a new leader from a stale high watermark", "delete-answer",
			Edit{partitionDir + "/log_start.go",
				`if d.Before == model.NoOffset || d.Before > p.Offsets().HighWatermark {`, `if false {`},
		),
		modelled("delete-passes-mark", "lets DeleteRecords pass the high watermark", "delete-answer",
			Edit{partitionDir + "/log_start.go", `		d.Before = o.HighWatermark
`, `		d.Before = o.End
`},
			Edit{partitionDir + "/log_start.go", `d.Before > o.HighWatermark {`, `d.Before > o.End {`},
		),
		modelled("producers-not-copied", "resets a follower's log without the producer state of the deleted records", "producer",
			Edit{partitionDir + "/effects.go", `StartOver(e.Offset, payload)`, `StartOver(e.Offset, nil)`},
		),
	}
}
