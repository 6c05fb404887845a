package mistakes

const (
	policyDir = "internal/cluster/tierpolicy"
	rulesDir  = "internal/bucket/restorepoint/rules"
	tierDir   = "internal/log/tier"
)

// tiering returns the bugs that can be planted in tiered storage. Only seeds with an object store can find them. A comment
// above a row cites the same bug in another system.
func tiering() []Mistake {
	all := append(tieringRules(), tieringShells()...)
	for i := range all {
		all[i].Tiered = true
	}
	return all
}

// tieringRules returns the bugs in the pure code that decides, which the simulator finds.
func tieringRules() []Mistake {
	const remoteLogs = controllerDir + "/remote_logs.go"
	torn := simulated("cut-not-held", "takes a cut during which a coordinator has written",
		Edit{rulesDir + "/cut.go", `case was.Internal && m.Released != m.Offset:`, `case was.Internal && m.Released < m.Offset:`},
	)
	torn.Transactional = true
	return []Mistake{
		// KAFKA-20732
		simulated("copied-bytes-counted-twice", "counts records that are in both tiers twice towards retention.bytes",
			Edit{policyDir + "/retention.go", `start := t.Start`, `start := t.Start
	t.UncopiedBytes = 0
	for _, s := range t.Segments {
		t.UncopiedBytes += s.Bytes
	}`},
		),
		// Redpanda 29674
		simulated("evicted-before-copied", "lets records leave the disks that are not in the object store",
			Edit{remoteLogs, `start := min(change.LocalStart, remote.End)`, `start := change.LocalStart`},
			Edit{"internal/metadata/meta/remote_log.go", `if !RemoteLogFits(&next, t.StartOf(p)) {`, `if false {`},
		),
		// KAFKA-16890
		simulated("stale-leader-commits", "takes a remote log from a leader whose epoch has ended",
			Edit{remoteLogs, ` || p.Leader != c.Node || p.LeaderEpoch != change.LeaderEpoch {`, ` {`},
		),
		// KAFKA-16511
		simulated("overlapping-uploads", "takes a remote log that was made from an older one than the current",
			Edit{remoteLogs, `next.LocalStart = current.LocalStart`, `next.LocalStart, next.Generation = current.LocalStart, current.Generation+1`},
		),
		// Redpanda 8945
		simulated("copy-below-the-start", "continues at the remote log's end although retention has passed that",
			Edit{policyDir + "/copy.go", `return max(l.Remote.End, l.Start)`, `return l.Remote.End`},
		),
		// KAFKA-17428
		simulated("failed-uploads-stay", "leaves the objects of an abandoned upload where no sweep may delete them",
			Edit{policyDir + "/copy.go", `case l.Uploaded, `, `case `},
		),
		simulated("leader-behind-the-store", "lets a leader write other records at offsets that are in the object store",
			Edit{replicaDir + "/start.go", `case log.EndOffset() < next:`, `case log.EndOffset() < start:`},
		),
		simulated("upload-swept", "sweeps objects that can still be committed",
			Edit{rulesDir + "/sweep.go", `o.Generation <= t.RemoteOf(o.Partition).Generation ||`,
				`o.Generation <= t.RemoteOf(o.Partition).Generation+1 ||`},
		),
		simulated("point-expires-early", "sweeps restore points, and what they need, before their retention has passed",
			Edit{rulesDir + "/expiry.go", ` && Expired(p, now, retention)`, ``},
		),
		torn,
	}
}

// tieringShells returns the bugs that the model test finds, mostly in the code that does I/O. Each names the kind of failure
// that the model test has to report.
func tieringShells() []Mistake {
	const offsets = partitionDir + "/tier_read.go"
	return []Mistake{
		// KAFKA-15351
		modelled("start-is-local-start", "gives the local start as the log start offset", "start-ahead",
			Edit{partitionDir + "/log_start.go", `return start, local`, `return local, local`},
		),
		// KAFKA-19952
		modelled("retention-needs-the-store", "applies no total retention while the object store is down", "stuck",
			Edit{policyDir + "/retention.go", `if expire(model.RemoteObject{End: remote.End, MaxTimestamp: newestIn(remote, now)}, 0) {`,
				`if !remote.Exists() {`},
		),
		// Redpanda 7819
		modelled("remote-aborts-missing", "serves records from the object store without their aborted transactions", "aborted",
			Edit{partitionDir + "/tier_read.go", `result.Aborted = read.Aborted`, `result.Aborted = nil`},
		),
		// KAFKA-17552
		modelled("remote-times-ignored", "searches only the local log for a timestamp", "time",
			Edit{offsets, `case start >= end || remote.MaxTimestamp < least:`, `case start >= end || remote.Exists():`},
		),
		// Redpanda 18097
		modelled("time-below-the-start", "finds a deleted record in the object store by its timestamp", "time",
			Edit{offsets, `start = max(start, remote.Start)`, `start = remote.Start`},
		),
		modelled("remote-epochs-ignored", "answers OffsetForLeaderEpoch from the local log alone", "epoch",
			Edit{offsets, `if start == local || len(epochs) == 0 {`, `if start <= local {`},
		),
		// KAFKA-15511
		modelled("wrong-bytes-cached", "serves and caches a block without checking its checksum", "diverged",
			Edit{tierDir + "/block.go", `sum != info.crc {`, `false {`},
		),
		// Aiven's plugin for Kafka, 820
		modelled("upload-hangs", "has no deadline for a call to the object store", "leak",
			Edit{"internal/platform/objstore/meter.go", `WithStallTimeout(caller, limit)`, `WithStallTimeout(caller, limit+time.Hour)`},
		),
		modelled("source-swept", "deletes objects of the cluster that it was restored from, without having taken over", "bucket",
			Edit{rulesDir + "/sweep.go", `if s.Owned {`, `if true {`},
			Edit{"internal/bucket/restorepoint/sweep_owner.go", `if !source.Owned {`, `if false {`},
		),
	}
}
