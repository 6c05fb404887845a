package metrics

// shareFamilies are the metrics of this node as the leader of partitions that share groups read.
func shareFamilies() []family {
	return []family{
		{
			name: "kafka_server_sharesessioncache_sharesessionscount", kind: gauge,
			mbean:   "kafka.server:type=ShareSessionCache,name=ShareSessionsCount",
			help:    "Share sessions. New ones are refused at group.share.max.share.sessions.",
			collect: one(func(s *scrape) float64 { return float64(s.shares.Sessions) }),
		},
		scalar("chronik_share_partitions", gauge, "Partitions that this node serves as queues, counted once for each share group.",
			func(s *scrape) float64 { return float64(s.shares.Partitions) }),
		scalar("chronik_share_locked_records", gauge, "Records that share consumers have acquired and have not acknowledged yet.",
			func(s *scrape) float64 { return float64(s.shares.Locked) }),
		{
			name: "chronik_share_delivered_records_total", kind: counter, labels: []string{"delivery"},
			help: "Records delivered to share consumers: first, or repeated.",
			collect: func(s *scrape, out *output) {
				out.add(float64(s.shares.Delivered-s.shares.Redelivered), "first")
				out.add(float64(s.shares.Redelivered), "repeated")
			},
		},
		{
			name: "kafka_server_sharegroupmetrics_recordacknowledgements_total", kind: counter, labels: []string{"ackType"},
			mbean: "kafka.server:type=ShareGroupMetrics,name=RecordAcknowledgementsPerSec",
			help:  "Records acknowledged: Accept, Release, Reject or Renew.",
			collect: func(s *scrape, out *output) {
				out.add(float64(s.shares.Accepted), "Accept")
				out.add(float64(s.shares.Released), "Release")
				out.add(float64(s.shares.Rejected), "Reject")
				out.add(float64(s.shares.Renewed), "Renew")
			},
		},
		{
			name: "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total", kind: counter,
			mbean:   "kafka.server:type=SharePartitionMetrics,name=AcquisitionLockTimeoutPerSec",
			help:    "Records whose acquisition lock timed out, of all groups and partitions together.",
			collect: one(func(s *scrape) float64 { return float64(s.shares.Expired) }),
		},
		scalar("chronik_share_exhausted_records_total", counter, "Records that have reached share.delivery.count.limit.",
			func(s *scrape) float64 { return float64(s.shares.Exhausted) }),
		scalar("chronik_share_deleted_retries_total", counter,
			"Records that retention, compaction or DeleteRecords removed while they waited for another delivery.",
			func(s *scrape) float64 { return float64(s.shares.Deleted) }),
		{
			name: "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count", kind: counter,
			mbean:   "kafka.server:type=ShareGroupMetrics,name=DeadLetterQueueRecordCount",
			help:    "Records written to dead-letter topics, of all groups together.",
			collect: one(func(s *scrape) float64 { return float64(s.shares.DeadLetters) }),
		},
		scalar("chronik_share_dead_letters_dropped_total", counter,
			"Records that a dead-letter topic has refused. The node's log says why.",
			func(s *scrape) float64 { return float64(s.shares.DeadLettersDropped) }),
		scalar("chronik_share_state_writes_total", counter, "Writes of a share group's state, each for any number of its partitions.",
			func(s *scrape) float64 { return float64(s.shares.Writes) }),
		scalar("chronik_share_state_write_failures_total", counter, "Writes of a share group's state that have failed.",
			func(s *scrape) float64 { return float64(s.shares.WriteFailures) }),
	}
}
