package metrics

// journalFamilies are the metrics of the journals of all log directories together.
func journalFamilies() []family {
	return []family{
		{
			name: "chronik_journal_enabled", kind: gauge,
			help:    "1 if small appends of all partitions share the fsyncs of a journal.",
			collect: one(func(s *scrape) float64 { return number(s.commits.Journaling) }),
		},
		{
			name: "chronik_journal_written_bytes_total", kind: counter,
			help:    "Bytes written to the journal. They are written to their segments too.",
			collect: one(func(s *scrape) float64 { return float64(s.commits.JournalBytes) }),
		},
		{
			name: "chronik_journal_overflows_total", kind: counter,
			help:    "Appends that found no room in the journal, because the disk lags. Their logs got an fsync of their own.",
			collect: one(func(s *scrape) float64 { return float64(s.commits.JournalOverflows) }),
		},
		{
			name: "chronik_log_tail_bytes", kind: gauge,
			help:    "Memory that has the newest small appends of logs, to be read from there and written to the segments in large pieces.",
			collect: one(func(s *scrape) float64 { return float64(s.commits.WriteBufferBytes) }),
		},
	}
}

// logFamilies are the metrics of all logs of this node together, and of their disks.
func logFamilies() []family {
	const flush = "kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs"
	return []family{
		{
			name: "kafka_log_logflushstats_logflushrateandtimems", kind: gauge, labels: []string{"quantile"}, mbean: flush,
			help:    "Latency of the fsync of the journal or of a log, in milliseconds: quantiles of the last minutes.",
			collect: func(s *scrape, out *output) { out.addQuantiles(s.recentCommits) },
		},
		{
			name: "kafka_log_logflushstats_logflushrateandtimems_count", kind: counter, mbean: flush,
			help:    "Number of fsyncs that made appends durable, including those of the metadata log.",
			collect: one(func(s *scrape) float64 { return float64(s.commits.Took.Count()) }),
		},
		{
			name: "chronik_group_commit_duration_seconds", kind: buckets,
			help:    "Latency of the fsync of the journal or of a log.",
			collect: func(s *scrape, out *output) { out.addBuckets(s.commits.Took, nanoseconds, threePerDecade) },
		},
		{
			name: "chronik_group_commit_appends", kind: buckets,
			help:    "Appends that one fsync made durable.",
			collect: func(s *scrape, out *output) { out.addBuckets(s.commits.Appends, 1, powersOfFour) },
		},
		{
			name: "chronik_group_commit_bytes", kind: buckets,
			help:    "Bytes that one fsync made durable.",
			collect: func(s *scrape, out *output) { out.addBuckets(s.commits.Bytes, 1, powersOfFour) },
		},
		{
			name: "chronik_group_commit_delayed_seconds_total", kind: counter,
			help:    "Time in which an append was waiting for an fsync that came 25 ms or more after it. Its rate nears 1 at a disk's limit.",
			collect: one(func(s *scrape) float64 { return s.commits.Delays.Elapsed.Seconds() }),
		},
		scalar("chronik_log_files_open", gauge, "Segment files that are open for writing.",
			func(s *scrape) float64 { return float64(s.logFilesOpen) }),
		scalar("chronik_log_files_reopened_total", counter,
			"How often a replica has opened its file again for a write. If it grows fast, raise the limit of open files.",
			func(s *scrape) float64 { return float64(s.logFilesReopened) }),
		scalar("chronik_replicas_user_limit", gauge, "The setting max.replicas.per.user. All users together may have twice as many.",
			func(s *scrape) float64 { return float64(s.userReplicasMax) }),
		scalar("chronik_group_commit_stalled_seconds", gauge, "For how long a disk has been in an fsync without finishing one.",
			func(s *scrape) float64 { return s.commitStall.Seconds() }),
		{
			name: "kafka_log_logmanager_offlinelogdirectorycount", kind: gauge,
			mbean:   "kafka.log:type=LogManager,name=OfflineLogDirectoryCount",
			help:    "1 if the data directory or a log directory is fenced, because a write or an fsync has failed.",
			collect: one(func(s *scrape) float64 { return number(s.disk.fenced) }),
		},
		{
			name: "chronik_data_dir_size_bytes", kind: gauge,
			help:    "Size of the file system that the data directory is on.",
			collect: oneKnown(func(s *scrape) (float64, bool) { return s.disk.total, s.disk.known }),
		},
		{
			name: "chronik_data_dir_free_bytes", kind: gauge,
			help:    "Free space of that file system.",
			collect: oneKnown(func(s *scrape) (float64, bool) { return s.disk.free, s.disk.known }),
		},
	}
}

// logDirFamilies are the metrics of each log directory.
func logDirFamilies() []family {
	return []family{
		{
			name: "chronik_log_dir_size_bytes", kind: gauge, labels: []string{"dir"},
			help:    "Size of the file system that a log directory is on.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.total }),
		},
		{
			name: "chronik_log_dir_free_bytes", kind: gauge, labels: []string{"dir"},
			help:    "Free space of that file system.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.free }),
		},
		{
			name: "chronik_log_dir_full", kind: gauge, labels: []string{"dir"},
			help:    "1 if producers are refused, because only log.dir.reserve.bytes are free.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.full }),
		},
		{
			name: "chronik_log_dir_kept_bytes", kind: gauge, labels: []string{"dir"},
			help:    "Bytes of soft-deleted topics. They are removed after delete.topic.grace.ms, or earlier if the disk fills.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.softDeleted }),
		},
		{
			name: "chronik_log_dir_kafka_files", kind: gauge, labels: []string{"dir"},
			help:    "1 while Kafka's files are kept after an adoption. Deleting adopted records frees no space until chronik-server adopt --finish.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.kafkaFiles }),
		},
		{
			name: "chronik_log_dir_cold_read_bytes_total", kind: counter, labels: []string{"dir"},
			help:    "Bytes of records that were read from the disk, because they were not in the page cache.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return float64(d.background.ColdBytes) }),
		},
		{
			name: "chronik_log_dir_cold_read_paused_seconds_total", kind: counter, labels: []string{"dir"},
			help:    "Time for which the readers of such records were paused (log.cold.read.bytes.per.second), summed over all of them.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.background.ColdPaused.Seconds() }),
		},
		{
			name: "chronik_log_dir_background_yielded_seconds_total", kind: counter, labels: []string{"dir"},
			help:    "Time for which compaction, deletions and other background jobs have waited so that commits stay fast, summed over all jobs.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.background.Yielded.Seconds() }),
		},
		{
			name: "chronik_log_dir_commit_spacing_seconds", kind: gauge, labels: []string{"dir"},
			help: "The distance that the node keeps between fsyncs, because the disk has reached a limit of operations a second; otherwise 0. " +
				"After other stalls it can be above 0 for some seconds, while the node tries whether a distance helps.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return d.background.CommitSpacing.Seconds() }),
		},
	}
}

func eachLogDir(value func(*logDirUsage) float64) func(*scrape, *output) {
	return func(s *scrape, out *output) {
		for i := range s.logDirs {
			out.add(value(&s.logDirs[i]), s.logDirs[i].path)
		}
	}
}
