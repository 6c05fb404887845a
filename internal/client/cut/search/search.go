package search

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// finderBytesMax has room for about a million transactions in one partition each.
	finderBytesMax = 256 << 20
	// The first unthrottledBytes of each attempt are exempt from the reader's rate: the longer it takes, the more often
	// compaction spoils it.
	unthrottledBytes = 64 << 20
	// Samples are taken in bursts without a pause, and the logs are read after each. Every burst is twice as long as the last.
	burstMin, burstMax = 2, 64
	// pauseMax caps the exponential backoff between bursts.
	pauseMax = 250 * time.Millisecond
	// The transaction coordinators are asked once every samplesPerListing samples.
	samplesPerListing = 8
	// refusalAgeMax is how long a refusal of __consumer_offsets is remembered. The user may have got the right meanwhile.
	refusalAgeMax = 10 * time.Minute
)

// Searcher looks for cuts of one cluster. Its fields may be changed between calls.
type Searcher struct {
	Cluster *client.Cluster
	Reader  *scan.Reader // Find makes it read uncommitted
	Topics  []string     // empty means all non-internal topics
	// Covers, if set, narrows Topics. It is asked about a topic with WholeTopic, and then about each partition.
	Covers func(model.TopicPartition) bool
	Groups func(name string) bool // nil: none
	// Physical asks for cut.Finder.PhysicalCut. Since a mirror repeats it, it also reads as little of the logs as it can.
	Physical bool
	// Deadline is when Find gives up waiting for a transaction. Waiting, if set, is called again and again during a long wait.
	Deadline time.Time
	Waiting  func(*cut.Pending)
	// Layout is what is sampled. The caller sets it from FetchLayout before each attempt.
	Layout Layout
	// Transactional is set, also by the caller, once a covered partition is seen to have a transactional batch.
	Transactional bool

	offsetsDeniedUntil time.Time
}

// Result is a consistent state of a cluster.
type Result struct {
	Time   time.Time // just before the first sample
	Starts Offsets   // the log start offsets, from before the groups' offsets were fetched
	Stable Offsets   // the last stable offsets from which the cut was searched
	Cut    cut.Cut
	Groups Groups
}

// Find makes one attempt to find a consistent cut and the matching group offsets.
func (s *Searcher) Find(ctx context.Context) (r Result, err error) {
	s.Reader.Uncommitted = true
	s.Reader.Hurry(unthrottledBytes)
	if r.Starts, r.Stable, err = s.StableOffsets(ctx); err != nil {
		return r, err
	}
	if r.Groups, err = s.fetchGroups(ctx); err != nil {
		return r, err
	}
	var plainEnds Offsets
	if s.readsCommits() {
		// A sample is not one moment. So a commit outside a transaction counts only if it precedes the whole first sample,
		// which then has what its consumer has produced.
		commits := Layout{Topics: kadm.TopicDetails{offsetsTopic: s.Layout.Topics[offsetsTopic]}}
		if plainEnds, err = s.listOffsets(ctx, commits, latest, readUncommitted); err != nil {
			return r, err
		}
		if s.Physical {
			if err := s.advanceStable(ctx, r.Stable); err != nil {
				return r, err
			}
		}
	}
	r.Time = time.Now()
	if r.Cut, err = s.search(ctx, r.Stable, plainEnds); err != nil {
		return r, err
	}
	if err := s.advanceGroups(ctx, &r.Groups, r.Cut); err != nil {
		return r, err
	}
	return r, s.checkLayout(ctx)
}

// advanceStable skips what was written to the covered partitions while the groups' offsets were fetched. The offsets that
// those transactions have committed are still read from __consumer_offsets.
func (s *Searcher) advanceStable(ctx context.Context, stable Offsets) error {
	now, err := s.listOffsets(ctx, s.Layout, latest, readCommitted)
	for name, offset := range now {
		if name.Topic != offsetsTopic {
			stable[name] = max(stable[name], offset)
		}
	}
	return err
}

// search samples the high watermarks and reads the logs up to them, until the samples show a consistent cut.
func (s *Searcher) search(ctx context.Context, from, plainEnds Offsets) (cut.Cut, error) {
	finder := cut.NewFinder(finderBytesMax)
	find, burst := finder.Cut, burstMin
	if s.Physical {
		find = finder.PhysicalCut
		if !s.Transactional {
			burst = 1 // which is enough unless a transaction shows
		}
	}
	for pause := time.Duration(0); ; burst = min(2*burst, burstMax) {
		to, err := s.sample(ctx, finder, burst)
		if err != nil {
			return cut.Cut{}, err
		}
		if err := s.feed(ctx, finder, from, to, plainEnds); err != nil {
			return cut.Cut{}, err
		}
		found, pending := find()
		if pending == nil {
			return found, nil
		}
		if burst == burstMax {
			if !time.Now().Before(s.Deadline) {
				return cut.Cut{}, TransientError{&PendingError{*pending}}
			}
			pause = min(2*pause+time.Millisecond, pauseMax)
		}
		if pause == pauseMax && s.Waiting != nil {
			s.Waiting(pending)
		}
		if retry.Sleep(ctx, pause) != nil {
			return cut.Cut{}, context.Cause(ctx)
		}
		from = to
	}
}

// sample takes count samples of the high watermarks, and returns the last.
func (s *Searcher) sample(ctx context.Context, finder *cut.Finder, count int) (ends Offsets, err error) {
	for i := range count {
		if i%samplesPerListing == 1 {
			for _, producer := range s.undecided(ctx) {
				finder.Undecided(producer)
			}
		}
		if ends, err = s.listOffsets(ctx, s.Layout, latest, readUncommitted); err != nil {
			return nil, err
		}
		finder.Sample(ends)
	}
	return ends, nil
}
