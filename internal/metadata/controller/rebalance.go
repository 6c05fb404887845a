package controller

import (
	"time"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// With auto.leader.rebalance.enable, a restarted node regains its leaderships Timing.Prefer after it has caught up. At
// most preferMax partitions change their leader per preferPause, so that not all clients look for new leaders at once.
const (
	preferMax   = 100
	preferPause = time.Second
)

// schedulePreferred schedules a preferred leader election if the partition's preferred replica could lead but does not.
func (s *Supervisor) schedulePreferred(now time.Time, key partitionKey, p *meta.Partition) {
	switch {
	case s.timing.Prefer == 0:
	case p.Leader == p.Replicas[0]:
		delete(s.preferred, key)
	case checkPreferredElection(s.image, key, p, nil) == nil:
		s.preferBy(now.Add(s.timing.Prefer))
	}
}

func (s *Supervisor) preferBy(at time.Time) { s.preferAt = earliest(s.preferAt, at) }

// electPreferred starts up to preferMax preferred leader elections. If an election was won by another replica, which
// had more records, it is not repeated for another Timing.Prefer.
func (s *Supervisor) electPreferred(now time.Time) {
	s.preferAt = time.Time{}
	var names []PartitionName
	for _, name := range notLedByPreferred(s.image, s.verdicts) {
		key := partitionKey{s.image.Topics.ByName(name.Topic).ID, name.Partition}
		if asked, again := s.preferred[key]; again && now.Before(asked.Add(s.timing.Prefer)) {
			s.preferBy(asked.Add(s.timing.Prefer))
			continue
		}
		if len(names) == preferMax {
			s.preferBy(now.Add(preferPause))
			break
		}
		s.preferred[key] = now
		s.preferBy(now.Add(s.timing.Prefer)) // the command may be lost
		names = append(names, name)
	}
	if len(names) > 0 {
		s.commands = append(s.commands, PreferLeaders{Partitions: names})
	}
}
