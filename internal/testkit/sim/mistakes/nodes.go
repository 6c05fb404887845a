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
	for _, d := range due {` + moveOwnStart + `}
	if len(due) == 0`},
			Edit{partitionDir + "/retention.go", `if !state.Leading || limits.noRetention {`, `if limits.noRetention {`},
		),
		modelled("start-not-committed", "acknowledges DeleteRecords when only the leader has the new log start offset", "start-back",
			Edit{partitionDir + "/log_start.go", `all = slices.DeleteFunc(slices.Clone(all), func(d *Deletion) bool { return d.committed() && !d.unrecorded() })`,
				`for _, d := range all {` + moveOwnStart + `}
	all = nil`},
		),
		tested("inherited-start-ignored", "migrates the metadata of release 0.3 without the log starts that its replicas have saved",
			"internal/node/nodetest", "TestADeletionHoldsThatNotAllReplicasOfAnOldReleaseHaveSaved",
			Edit{partitionDir + "/inherited_starts.go", `if start == 0 {`, `if start >= 0 {`},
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

// moveOwnStart is planted code that carries out the Deletion d on this replica's log alone, without the metadata.
const moveOwnStart = `
		d.Err = d.Partition.log().AdvanceStart(d.Before)
		d.Partition.mu.Lock()
		d.Partition.wakeFollowersLocked(StreamSends)
		d.Partition.notifyLocked()
		d.Partition.mu.Unlock()
	`
