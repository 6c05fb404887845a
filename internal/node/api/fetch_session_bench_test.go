package api

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

// BenchmarkSerialFetchSessions is an upper bound of the time that an incremental fetch spends under the lock of a node's sessions.
func BenchmarkSerialFetchSessions(b *testing.B) {
	sessions, now := newFetchSessions(1000, 1_000_000), time.Now()
	b.RunParallel(func(pb *testing.PB) {
		r := &kmsg.FetchRequest{Version: 12, Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: make([]kmsg.FetchRequestTopicPartition, 1)}}}
		for pb.Next() {
			plan, err := sessions.begin(r, model.Principal{}, now)
			if err != nil {
				b.Error(err)
				return
			}
			sessions.finish(plan, nil)
			sessions.end(plan)
			r.SessionID, r.SessionEpoch, r.Topics = plan.sessionID, r.SessionEpoch+1, nil
		}
	})
}
