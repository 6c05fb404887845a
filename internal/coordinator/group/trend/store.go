package trend

import (
	"slices"
	"sync"
	"time"
	"unique"

	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

// second is a Unix time or a duration, in seconds.
type second uint32

const (
	// Samples are at least fineStep apart. Beyond fineAge only the first sample of each coarseStep is kept, until
	// ageMax.
	fineStep   second = 4
	fineAge    second = 15 * 60
	coarseStep second = 2 * 60
	ageMax     second = 6 * 60 * 60
	// gapMin is the time without a sample that counts as a gap. A scrape once a minute leaves none.
	gapMin second = 90

	// bytesMax bounds a Store. That is all six hours for some 800 pairs of a group and a topic.
	bytesMax   = 4 << 20
	pointBytes = 24
	groupBytes = 64
)

// point is a group's lag in one topic at one time. Topics are stored separately, since clients differ in which they
// may see.
type point struct {
	topic   unique.Handle[string]
	records int64   // negative: not known
	seconds float32 // negative: not known
	at      second
}

// Store has the samples of a node's groups. The zero value is empty. It may be used concurrently.
type Store struct {
	mu sync.Mutex
	// groups has each group's points, sorted by time. The points of one time are a sample, and are kept or dropped
	// together. Invariant: no list is empty.
	groups  map[string][]point
	bytes   int // the sum of sizeOf
	thinned second
}

// Add takes a sample, unless the group has a very recent one.
func (s *Store) Add(now time.Time, group string, lag insight.Lag) {
	at := second(now.Unix())
	s.mu.Lock()
	defer s.mu.Unlock()
	points := s.groups[group]
	if len(points) > 0 && at < points[len(points)-1].at+fineStep {
		return
	}
	for topic, part := range lag.Topics {
		p, total := point{unique.Make(topic), -1, -1, at}, part.Total()
		if total.Records != nil {
			p.records = *total.Records
		}
		if total.Seconds != nil {
			p.seconds = float32(*total.Seconds)
		}
		points = append(points, p)
	}
	s.setLocked(group, points)
	if at >= s.thinned+coarseStep {
		s.thinLocked(at)
	}
	if s.bytes > bytesMax {
		s.trimLocked()
	}
}

func sizeOf(group string, points []point) int {
	if len(points) == 0 {
		return 0
	}
	return groupBytes + len(group) + len(points)*pointBytes
}

func (s *Store) setLocked(group string, points []point) {
	if s.groups == nil {
		s.groups = make(map[string][]point)
	}
	s.bytes += sizeOf(group, points) - sizeOf(group, s.groups[group])
	switch {
	case len(points) == 0:
		delete(s.groups, group)
	case cap(points) > 2*len(points):
		s.groups[group] = slices.Clone(points)
	default:
		s.groups[group] = points
	}
}

// thinLocked downsamples points older than fineAge, and drops those older than ageMax. That also removes groups that
// were deleted or have moved to another coordinator.
func (s *Store) thinLocked(now second) {
	s.thinned = now
	for group, points := range s.groups {
		kept, last := points[:0], second(0)
		for _, p := range points {
			if p.at+ageMax >= now && (p.at+fineAge >= now || p.at == last || p.at/coarseStep != last/coarseStep) {
				kept, last = append(kept, p), p.at
			}
		}
		s.setLocked(group, kept)
	}
}

// trimLocked frees an eighth of a full store. The largest groups lose their oldest samples, so a
// group with many topics does not push out the others.
func (s *Store) trimLocked() {
	const goal = bytesMax / 8 * 7
	for s.bytes > goal {
		largest := 0
		for group, points := range s.groups {
			largest = max(largest, sizeOf(group, points))
		}
		for group, points := range s.groups {
			rest := points
			for s.bytes > goal && sizeOf(group, rest) > largest/8*7 {
				_, rest = cutSample(rest)
			}
			s.setLocked(group, slices.Delete(points, 0, len(points)-len(rest)))
		}
	}
}

// cutSample splits off the points that have the first point's time.
func cutSample(points []point) (sample, rest []point) {
	n := 1
	for n < len(points) && points[n].at == points[0].at {
		n++
	}
	return points[:n], points[n:]
}

// Of returns a group's samples, summed over the topics that shown accepts. Other topics leave no trace in the result.
func (s *Store) Of(now time.Time, group string, shown func(topic string) bool) insight.Trend {
	s.mu.Lock()
	points := slices.Clone(s.groups[group])
	s.mu.Unlock()
	at, shows := second(now.Unix()), make(map[unique.Handle[string]]bool)
	points = slices.DeleteFunc(points, func(p point) bool {
		if _, asked := shows[p.topic]; !asked {
			shows[p.topic] = shown(p.topic.Value())
		}
		return !shows[p.topic] || p.at+ageMax < at
	})
	trend := insight.Trend{}
	for len(points) > 0 {
		sample, rest := cutSample(points)
		taken := sample[0].at
		trend = append(trend, insight.Sample{TimeMs: int64(taken) * 1000, LagAmount: totalOf(sample)})
		due := taken + gapMin
		if taken+fineAge < at {
			due += coarseStep
		}
		points = rest
		if len(rest) > 0 && rest[0].at > due {
			trend = append(trend, insight.Sample{TimeMs: int64(due) * 1000})
		}
	}
	return trend
}

func totalOf(sample []point) insight.LagAmount {
	lag := make(insight.Lag, len(sample))
	for i, p := range sample {
		if p.records >= 0 {
			lag[i].Records = new(p.records)
		}
		if p.seconds >= 0 {
			lag[i].Seconds = new(float64(p.seconds))
		}
	}
	return lag.Total()
}
