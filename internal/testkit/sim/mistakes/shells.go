package mistakes

// Packages that the simulator does not run. Their own tests find mistakes in them.
const (
	storageDir     = "internal/log/storage"
	producersDir   = "internal/log/producers"
	partitionDir   = "internal/cluster/partition"
	replicationDir = "internal/cluster/replication"
	coordinatorDir = "internal/coordinator"
	groupDir       = "internal/coordinator/group"
)

// tested returns a mistake that the named test of the package in dir finds.
func tested(name, what, dir, test string, edits ...Edit) Mistake {
	return Mistake{Name: name, What: what, Package: dir, Test: test, Edits: edits}
}

// hanging returns m as a mistake that keeps its test from ending.
func hanging(m Mistake) Mistake {
	m.Hangs = true
	return m
}

// logs returns the mistakes in the durability and recovery of a partition's log.
func logs() []Mistake {
	return []Mistake{
		tested("durable-before-sync", "reports records as durable without an fsync",
			storageDir, "TestRecordsAreDurableAfterTheRoundThatSyncsThem",
			Edit{storageDir + "/commit.go", `
		err := u.sync(l.fs, l.dir)
		if took`, `
		var err error
		if took`},
		),
		tested("page-cache-believed", "accepts batches whose sync has failed, without writing them again",
			storageDir, "TestARetryAfterAFailedSyncSurvivesAPowerLoss",
			Edit{storageDir + "/recover_rewrite.go", `from == s.size.Load() || s.linked`, `true`},
		),
		tested("point-kept-at-cut", "keeps the recovery point beyond the end of a truncated log, so later records are not checked",
			storageDir, "TestATruncatedLogIsOpenedAfterACrash",
			Edit{storageDir + "/saved_state.go", `lower := to < st.recoveryPoint`, `lower := false`},
		),
		tested("newer-snapshot-loaded", "loads a producer snapshot from beyond the end of a truncated log",
			storageDir, "TestATruncationForgetsWhatProducersSentBehindIt",
			Edit{storageDir + "/truncate.go", `return at > end`, `return false`},
			Edit{storageDir + "/snapshot.go", `return at > end`, `return false`},
		),
		tested("sealed-at-point-believed", "trusts a segment that ends at the recovery point, although its end may be lost",
			storageDir, "TestASegmentSealedAtTheRecoveryPointIsNotTrusted",
			Edit{storageDir + "/recover.go", `return end < r.checkedPoint() ||`, `return end <= r.checkedPoint() ||`},
		),
	}
}

// waits returns the mistakes in waking producers, fetches and replication streams.
func waits() []Mistake {
	return []Mistake{
		tested("last-record-waits", "does not wake a producer whose record is the last one committed",
			partitionDir, "TestWaitersAreWokenAtTheirOffset",
			Edit{partitionDir + "/waiters.go", `w.heap[0].end <= mark`, `w.heap[0].end < mark`},
		),
		hanging(tested("fetch-not-woken", "wakes no fetch when the high watermark moves",
			partitionDir, "TestWatchIsSignalledWhenTheHighWatermarkMoves",
			Edit{partitionDir + "/effects.go", `p.notifyLocked() // first,`, `// first,`},
		)),
		tested("full-window-stays-full", "does not resume partitions that were blocked by a full replication window",
			replicationDir, "TestWindowOfOnePartitionAndOfAll",
			Edit{replicationDir + "/window.go", `
	d.unsynced = append(d.unsynced[:0], d.unsynced[n:]...)
	w.unblock()`, `
	d.unsynced = append(d.unsynced[:0], d.unsynced[n:]...)`},
		),
		tested("old-conversation-counted", "counts batches of an ended session as in flight, although they are never acknowledged",
			replicationDir, "TestWindowForgetsWhatWasReadForAnEndedSession",
			Edit{replicationDir + "/window.go", `if session != d.session {`, `if false {`},
		),
	}
}

// groups returns the mistakes in the coordinator runtime and in offset commits.
func groups() []Mistake {
	return []Mistake{
		tested("answer-before-commit", "answers a group member before the records behind the answer are committed",
			coordinatorDir, "TestAnswerWaitsForCommit",
			Edit{coordinatorDir + "/shard.go", `if err := log.WaitCommitted(ctx, answer.after); err != nil {`,
				`if err := ctx.Err(); err != nil && log != nil {`},
		),
		tested("effect-before-commit", "sends a transaction's markers before the decision is committed",
			coordinatorDir, "TestEffectsFollowTheCommitInOrder",
			Edit{coordinatorDir + "/effects.go", `err := q.log.WaitCommitted(q.life, end)`, `err := q.life.Err()`},
		),
		tested("effects-of-the-deposed", "acts on a decision after the coordinator has lost its partition's leadership",
			coordinatorDir, "TestEffectsOfAResignedShardAreLost",
			Edit{coordinatorDir + "/effects.go", `if q.life.Err() != nil {`, `if err != nil && q.life.Err() != nil {`},
		),
		tested("aborted-offsets-loaded", "loads offsets of transactions that were aborted",
			coordinatorDir, "TestTransactionsCountOnceTheyCommit",
			Edit{coordinatorDir + "/load.go", `kind == record.ControlCommit`, `kind.EndsTransaction()`},
		),
		tested("late-marker-not-committed", "reports a transaction marker as written before it is committed",
			coordinatorDir, "TestEndOfTransactionWaitsForItsCommit",
			Edit{coordinatorDir + "/marker.go", `if err := log.WaitCommitted(ctx, end); err != nil {`,
				`if err := ctx.Err(); err != nil && log != nil && end > 0 {`},
		),
		tested("delayed-offsets-begin", "lets delayed offsets begin a transaction that is never ended",
			coordinatorDir, "TestVerificationEndsWithTheTransaction",
			Edit{coordinatorDir + "/verification.go", `late = v.stale`, ``},
		),
		tested("delayed-marker-ends", "ends a transaction's offsets with the previous transaction's marker",
			coordinatorDir, "TestMarkerEndsItsOwnTransactionAlone",
			Edit{coordinatorDir + "/marker.go", `if m.Txn.Before(s.mu.openTxns[m.Producer]) {`, `if m.Producer == model.NoProducerID {`},
		),
		tested("pending-offsets-stable", "returns offsets as stable that an open transaction is about to change",
			groupDir+"/service", "TestTxnOffsetsAreThoseOfTheModel",
			Edit{groupDir + "/offset_fetch.go", `if stable && pending`, `if !stable && pending`},
		),
		tested("old-offset-of-transaction", "lets a transaction's offset overwrite a later offset commit",
			groupDir, "TestLaterCommitStaysWhenATransactionEnds",
			Edit{groupDir + "/txn_offsets.go", `(!ok || last.recordOffset < o.recordOffset)`,
				`(!ok || last.recordOffset != o.recordOffset)`},
		),
		tested("deleted-offset-comes-back", "restores a deleted group's offsets when a transaction ends",
			groupDir, "TestDeletionReachesPendingOffsets",
			Edit{groupDir + "/records.go", `s.dropPending(g, at)`, `s.dropPending(g, offsetID{})`},
		),
		tested("old-generation-commits", "accepts offset commits from a member with a stale generation", groupDir, "TestCommitRules",
			Edit{groupDir + "/classic_offsets.go", `if generation != c.generation {`, `if false {`},
		),
	}
}
