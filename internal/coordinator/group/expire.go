package group

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// expire deletes offsets that have been unused for the retention time, and groups that have neither members nor
// offsets left (KIP-211). An offset that an open transaction will change stays until the transaction ends.
func (s *Groups) expire(now time.Time) outcome {
	s.countHistories() // some may have gone with their groups
	out := outcome{Divisible: true, Records: s.saved.Expire(now)}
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
			out.Records = append(out.Records, s.groupTombstones(g)...)
		}
	}
	return out
}

// expired reports whether an offset has been unused for the retention time, or is unused and past the expiry time
// that its commit gave.
func (s *Groups) expired(now time.Time, g *group, topic string, o offset) bool {
	since, unused := g.membership().unusedSince(topic, o.committed.Time())
	switch {
	case !unused:
		return false
	case o.expires != never:
		return model.TimestampOf(now) >= o.expires
	}
	// The time counts anew from a restore: no consumer could commit while the cluster was lost, and its retention may
	// have been longer.
	if began := s.image.Bucket.Restore.Began; began != 0 && began.Time().After(since) && began.Time().Before(now) {
		since = began.Time()
	}
	return now.Sub(since) >= s.config.OffsetsRetention
}
