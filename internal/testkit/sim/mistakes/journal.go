package mistakes

const (
	journalDir   = "internal/log/journal"
	nodeTestsDir = "internal/node/nodetest"
	// journalCrashTest loses power before the file operations of logs with a journal.
	journalCrashTest = "TestTheJournalLosesNothingAndBringsNothingBack"
)

// journals returns the mistakes in the journal of a log directory.
func journals() []Mistake {
	const leave, stay = `if err := l.leaveJournal(); err != nil {`, `if err := error(nil); err != nil {`
	return []Mistake{
		modelled("journal-not-synced", "reports records as durable without an fsync of the journal", "lost",
			Edit{journalDir + "/writer.go", `if err := w.file.SyncData(); err != nil {`, `if err := error(nil); err != nil {`},
		),
		modelled("journal-not-replayed", "removes the journal after a crash without writing it to the segments", "lost",
			Edit{storageDir + "/journal_replay.go", `if err := r.run(contents); err != nil {`, `if err := error(nil); contents == nil {`},
		),
		tested("journal-retired-early", "retires a generation of the journal without syncing its segments", storageDir, journalCrashTest,
			Edit{storageDir + "/journal_rotation.go", `return l.syncAll()`, `return nil`},
		),
		tested("truncated-writes-replayed", "does not cancel a log's writes in the journal before a truncation",
			storageDir, journalCrashTest,
			Edit{storageDir + "/truncate.go", leave, stay},
		),
		tested("deleted-writes-replayed", "replays a deleted log's writes into a new log of its name", storageDir, journalCrashTest,
			Edit{storageDir + "/close.go", `d.cancelJournalWrites(allSegments, deleted...)`, `d.cancelJournalWrites(allSegments)`},
		),
		tested("moved-writes-replayed", "replays the writes from before a move into a log that has moved back",
			storageDir, journalCrashTest,
			Edit{storageDir + "/move.go", leave, stay},
		),
		tested("compacted-writes-replayed", "replays a segment's writes into the cleaned segment that has its name",
			storageDir, "TestCleaningDoesNotChangeWhatAReaderSeesWhateverCrashes",
			Edit{storageDir + "/compact_swap.go",
				`if err := l.disk.cancelJournalWrites(group[len(group)-1].base+1, l); err != nil {`, stay},
		),
		tested("journaled-behind-a-gap", "counts appends in the journal although an earlier one that bypassed it is not synced",
			storageDir, "TestAJournaledAppendWaitsForAnEarlierOneThatBypassedTheJournal",
			Edit{"internal/log/durability/offsets.go", `if !o.WaitsForSync() {`, `if true {`},
		),
		tested("journaled-without-a-name", "puts appends into the journal while their segment's name is not durable",
			storageDir, journalCrashTest,
			Edit{storageDir + "/journal_choice.go", `l.dirDirty || l.dirSyncing || `, ``},
		),
		tested("tail-not-flushed", "syncs a segment without writing what is deferred in its write buffer", storageDir, journalCrashTest,
			Edit{storageDir + "/write_buffer.go", "Unlock()\n\treturn w.flushLocked()", "Unlock()\n\treturn nil"},
		),
		tested("tails-miss-the-volume-sync", "syncs the file system without writing what is deferred",
			storageDir, "TestWhatIsDeferredIsWrittenBeforeTheFileIsUsed",
			Edit{storageDir + "/commit_volume.go", `if err := d.writeBuffers.flush(); err != nil {`, stay},
		),
		tested("truncated-batch-sent", "serves a batch from the write buffer although it was truncated",
			storageDir, "TestReadsFromTheTailHaveTheBytesOfTheLog",
			Edit{storageDir + "/write_buffer.go", `w.ring.marked = 0`, ``},
		),
	}
}
