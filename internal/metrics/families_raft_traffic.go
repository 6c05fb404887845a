package metrics

import (
	"time"

	"github.com/chronik/chronik/internal/quorum"
)

// raftTrafficFamilies say how much the metadata quorum does. An entry counts as one record, as it
// has one offset.
func raftTrafficFamilies() []family {
	return []family{
		raft("append_records_rate", nil, "Entries a second that this node has written as the leader, in the last minutes.",
			raftRate(func(c *quorum.Counts) int64 { return c.Appended })),
		raft("fetch_records_rate", nil, "Entries a second that this node has taken from the leader, in the last minutes.",
			raftRate(func(c *quorum.Counts) int64 { return c.Fetched })),
		raft("commit_latency_avg", nil,
			"Mean milliseconds from the leader's write of an entry to its commit, in the last minutes. Without commits there is no series.",
			oneKnown(func(s *scrape) (float64, bool) {
				now, then := &s.quorum.Counts, &s.quorumBefore
				commits := now.Commits - then.Commits
				return float64(now.CommitTime-then.CommitTime) / float64(time.Millisecond) / float64(commits), commits > 0
			})),
		raftChannel("incoming_byte", "Bytes of Raft's messages received.", func(c *quorum.Counts) int64 { return c.ReceivedBytes }),
		raftChannel("outgoing_byte", "Bytes of Raft's messages sent.", func(c *quorum.Counts) int64 { return c.SentBytes }),
		raftChannel("request", "Raft's requests sent: entries, heartbeats, calls for votes.", func(c *quorum.Counts) int64 { return c.Requests }),
		raftChannel("response", "Answers to them received.", func(c *quorum.Counts) int64 { return c.Responses }),
	}
}

func raftRate(count func(*quorum.Counts) int64) func(*scrape, *output) {
	return oneKnown(func(s *scrape) (float64, bool) {
		seconds := s.now.Sub(s.quorumBeforeAt).Seconds()
		return float64(count(&s.quorum.Counts)-count(&s.quorumBefore)) / seconds, seconds > 0
	})
}

func raftChannel(name, help string, count func(*quorum.Counts) int64) family {
	return family{
		name: "kafka_server_raft_channel_metrics_" + name + "_total", kind: counter, help: help,
		mbean:   "kafka.server:type=raft-channel-metrics",
		collect: one(func(s *scrape) float64 { return float64(count(&s.quorum.Counts)) }),
	}
}
