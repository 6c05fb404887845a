package group

import (
	"time"

	"github.com/chronik/chronik/internal/model"
)

// expire deletes offsets that nobody has used for the retention, and groups that
// have neither members nor offsets left (KIP-211). What a transaction is about to
// change stays until it has ended.
func (s *Groups) expire(now time.Time) outcome {
	out := outcome{Divisible: true, Records: s.kept.Expire(now)}
	for id, g := range s.groups {
		left := 0
		for topic, partitions := range g.offsets {
			for p, o := range partitions {
				pending := g.pending[model.TopicPartition{Topic: topic, Partition: p}] > 0
				if !pending && s.expired(now, g, topic, o) {
					out.Records = append(out.Records, offsetTombstone(id, topic, p))
				} else {
					left++
				}
			}
		}
		if left == 0 && len(g.pending) == 0 && g.membership().abandoned() {
			out.Records = append(out.Records, s.lastRecords(g)...)
		}
	}
	return out
}

// expired tells whether an offset's time is over: nobody has used it for the
// retention. One whose commit said when it expires does so then.
func (s *Groups) expired(now time.Time, g *group, topic string, o offset) bool {
	since, unused := g.membership().unusedSince(topic, o.committed.Time())
	switch {
	case !unused:
		return false
	case o.expires != never:
		return model.TimestampOf(now) >= o.expires
	}
	return now.Sub(since) >= s.config.OffsetsRetention
}
