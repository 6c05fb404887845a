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
	// finderBytesMax is the memory limit of a search. It suffices for about a million single-partition transactions.
	finderBytesMax = 256 << 20
	// unthrottledBytes is how much each attempt may read without the reader's rate limit. The longer an attempt takes,
	// the more likely compaction removes a record that the attempt needs.
	unthrottledBytes = 64 << 20
	// burstMin and burstMax limit the number of samples in a burst. A burst's samples are taken without a pause, and
	// the logs are read after each burst. Every burst is twice as long as the previous one.
	burstMin = 2
	burstMax = 64
	// pauseMax caps the exponential backoff between bursts.
	pauseMax = 250 * time.Millisecond
	// The transaction coordinators are asked once every samplesPerListing samples.
	samplesPerListing = 8
	// deniedRetryInterval is how long to wait before trying __consumer_offsets again after access was denied.
	deniedRetryInterval = 10 * time.Minute
)

// Searcher finds consistent cuts of one cluster. Its fields may be changed between calls.
type Searcher struct {
	Cluster *client.Cluster
	Reader  *scan.Reader // Find sets Reader.Uncommitted
	Topics  []string     // empty means all non-internal topics
	// Covers, if set, selects among Topics the partitions that the cut covers. It is called for each topic with the
	// partition WholeTopic, and if that returns true, for each of the topic's partitions.
	Covers func(model.TopicPartition) bool
	Groups func(name string) bool // selects the groups whose offsets are wanted; nil selects none
	// Physical requests a cut that can be reached by truncation (cut.Finder.PhysicalCut). Mirrors search for such cuts
	// repeatedly, so this mode also reads as little of the logs as possible.
	Physical bool
	// AllowsGap, if set, is asked when offsets of a topic have no record although they were not deleted. Unless it returns
	// true, compaction may have removed a part of a transaction, and the attempt fails with ErrRemoved. If it allows a gap
	// in __consumer_offsets, the attempt fails too, and the next ones do without that topic.
	AllowsGap func(topic string) bool
	// Deadline is when Find gives up waiting for a transaction. Waiting, if set, is called again and again during a long wait.
	Deadline time.Time
	Waiting  func(*cut.Pending)
	// Layout lists the partitions to sample. The caller sets it to a result of FetchLayout before each attempt.
	Layout Layout
	// Transactional records that a covered partition has a transactional batch. Find sets it on seeing one, and the
	// caller may set it in advance.
	Transactional bool
	// Charge, if set, is told the size of each batch that is read.
	Charge func(bytes int)

	offsetsDeniedUntil time.Time
	// read has what the searches for physical cuts have read of the partitions that had an open transaction.
	read map[model.TopicPartition]*readLog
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
	if !s.Physical || s.Reader.BytesPerSecond == 0 { // a search that is repeated must keep its rate
		s.Reader.Hurry(unthrottledBytes)
	}
	if r.Starts, r.Stable, err = s.StableOffsets(ctx); err != nil {
		return r, err
	}
	if r.Groups, err = s.fetchGroups(ctx); err != nil {
		return r, err
	}
	s.fetchStarts(ctx, &r.Groups)
	var commitEnds Offsets
	if s.readsCommits() {
		// A sample is not atomic. So a non-transactional offset commit counts only if it is below commitEnds, and thus
		// precedes the whole first sample. That sample then includes all that the application produced before the
		// commit.
		commits := Layout{Topics: kadm.TopicDetails{OffsetsTopic: s.Layout.Topics[OffsetsTopic]}}
		if commitEnds, err = s.listOffsets(ctx, commits, latest, readUncommitted); err != nil {
			return r, err
		}
		if s.Physical {
			if err := s.advanceStable(ctx, r.Stable); err != nil {
				return r, err
			}
		}
	}
	r.Time = time.Now()
	if r.Cut, err = s.search(ctx, r.Stable, commitEnds); err != nil {
		return r, err
	}
	if err := s.advanceGroups(ctx, &r.Groups, r.Cut); err != nil {
		return r, err
	}
	return r, s.checkLayout(ctx)
}

// advanceStable raises stable to the current last stable offsets, so that the search need not read what was written
// while the groups' offsets were fetched. __consumer_offsets keeps its older offsets, because the offset commits from
// that period are still needed.
func (s *Searcher) advanceStable(ctx context.Context, stable Offsets) error {
	now, err := s.listOffsets(ctx, s.Layout, latest, readCommitted)
	for name, offset := range now {
		if name.Topic != OffsetsTopic {
			stable[name] = max(stable[name], offset)
		}
	}
	return err
}

// search samples the high watermarks and reads the logs up to them, until the samples show a consistent cut.
func (s *Searcher) search(ctx context.Context, from, commitEnds Offsets) (cut.Cut, error) {
	finder := cut.NewFinder(finderBytesMax)
	find := finder.Cut
	burst := burstMin
	if s.Physical {
		find = finder.PhysicalCut
		if !s.Transactional {
			burst = 1 // one sample is enough unless it shows a transaction
		}
	}
	for pause, first := time.Duration(0), true; ; burst, first = min(2*burst, burstMax), false {
		to, err := s.sample(ctx, finder, burst)
		if err == nil && first && s.Physical {
			from, err = s.replay(finder, from, to, commitEnds)
		}
		if err != nil {
			return cut.Cut{}, err
		}
		if err := s.feed(ctx, finder, from, to, commitEnds); err != nil {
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
			for _, producer := range s.ongoingProducers(ctx) {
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
