package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// partitionCopy is the backup file of one partition while it is written. Up to mark it holds the committed records of
// [start, copied), which belong to every later cut. Anything after mark belongs to one attempted cut, and is dropped if
// that attempt fails.
type partitionCopy struct {
	name          model.TopicPartition
	topic         *savedTopic
	file          *archive.Writer
	mark          archive.Mark
	start, copied model.Offset // start is NoOffset before the first pass
	began         time.Time    // when the first record of the file was read
	headers       []record.Header
}

func (c *partitionCopy) append(_ *kgo.FetchPartition, r *kgo.Record) error {
	c.headers = c.headers[:0]
	for _, h := range r.Headers {
		c.headers = append(c.headers, record.Header(h))
	}
	defer clear(c.headers) // they point into a fetch response
	return c.file.Append(record.Record{
		Offset: model.Offset(r.Offset), Timestamp: model.Timestamp(r.Timestamp.UnixMilli()), Key: r.Key, Value: r.Value, Headers: c.headers,
	})
}

// startOver empties the file, and restarts the copy at the given offset.
func (c *partitionCopy) startOver(at model.Offset) error {
	c.start = at
	c.copied = at
	c.mark = archive.Mark{}
	c.began = time.Now()
	return c.file.Rewind(c.mark)
}

// catchUp copies all partitions up to their last stable offsets, and repeats that as long as each pass halves the remainder.
func (s *saver) catchUp(ctx context.Context) error {
	s.reader.Uncommitted = false
	s.reader.Hurry(0)
	for before := int64(math.MaxInt64); ; {
		starts, stable, err := s.awaitStable(ctx)
		if err != nil {
			return err
		}
		var left int64
		for _, c := range s.copies {
			if c.start == model.NoOffset {
				c.start = starts[c.name]
				c.copied = starts[c.name]
			}
			if stable[c.name] < c.copied {
				return fmt.Errorf("%s has lost records during the backup: it now ends at %d", c.name, stable[c.name])
			}
			left += int64(stable[c.name] - c.copied)
		}
		if err := s.copyAll(ctx, stable, left); err != nil || left == 0 || left > before/2 {
			return err
		}
		before = left
	}
}

// awaitStable returns the log start and last stable offsets. It retries for up to --timeout during leader elections, or
// while a node's metadata lags.
func (s *saver) awaitStable(ctx context.Context) (starts, stable search.Offsets, err error) {
	for began := time.Now(); ; {
		if err = s.refresh(ctx); err == nil {
			starts, stable, err = s.search.StableOffsets(ctx)
		}
		if err == nil || time.Since(began) >= s.env.Timeout() {
			return starts, stable, err
		}
		if !errors.As(err, new(search.TransientError)) && !errors.Is(err, errTopicGone) {
			return nil, nil, err
		}
		if retry.Sleep(ctx, retryPause) != nil {
			return nil, nil, context.Cause(ctx)
		}
	}
}

// copyAll copies the partitions one after the other, so that only one file is open at a time.
func (s *saver) copyAll(ctx context.Context, ends search.Offsets, total int64) error {
	progress := s.env.Progress("saving", total)
	defer progress.Done()
	for _, c := range s.copies {
		if err := s.copyStable(ctx, c, ends[c.name], progress); err != nil {
			return err
		}
	}
	return nil
}

// copyStable appends a partition's committed records below end to its file, and moves the mark there.
func (s *saver) copyStable(ctx context.Context, c *partitionCopy, end model.Offset, progress *cli.Progress) error {
	if c.mark.Records() == 0 {
		c.began = time.Now()
	}
	seen := search.Continuity{Next: c.copied}
	failure := s.reader.Read(ctx, []scan.Range{search.RangeOf(c.name, c.copied, end)}, scan.Visitor{
		Record: c.append,
		Batch: func(_ scan.Range, b record.Batch) error {
			s.search.Transactional = s.search.Transactional || b.Attributes().Transactional()
			seen.Add(b)
			return nil
		},
		Step: func(step scan.Step) error {
			progress.Add(step.To - step.From)
			if !step.Deleted {
				return nil
			}
			// The records saved so far have been deleted in the cluster too. Keeping them would leave a hole in the partition.
			step.From = int64(c.start)
			seen = search.Continuity{Next: model.Offset(step.To)}
			s.env.Notef("%s were deleted during the backup, and are not saved.", step.Describe())
			return c.startOver(model.Offset(step.To))
		},
	})
	mark, err := c.file.Pause()
	if err = cmp.Or(failure, err); err != nil {
		return err
	}
	c.mark = mark
	c.copied = end
	// The log cleaner counts delete.retention.ms from the start of its pass, which may be before our first read.
	if c.topic.compacted && !seen.Reaches(end) && time.Since(c.began) >= c.topic.deleteRetention/2 {
		return s.checkTombstones(ctx, c)
	}
	return nil
}

// checkTombstones rereads a partition whose copy took so long that a tombstone may have expired after an older record of
// its key was saved. That cannot have happened if the log still has every saved record; otherwise the copy starts over.
func (s *saver) checkTombstones(ctx context.Context, c *partitionCopy) error {
	progress := s.env.Progress("checking", c.mark.Records())
	defer progress.Done()
	var left int64
	err := s.reader.Read(ctx, []scan.Range{search.RangeOf(c.name, c.start, c.copied)}, scan.Visitor{
		Record: func(*kgo.FetchPartition, *kgo.Record) error {
			left++
			progress.Add(1)
			return nil
		},
	})
	if err != nil || left == c.mark.Records() {
		return err
	}
	if err := c.startOver(model.NoOffset); err != nil {
		return err
	}
	return search.Transientf("tombstones of %s may expire before they are read; "+
		"raise --rate, or the topic's delete.retention.ms", c.name)
}

// copyRest copies from where catchUp stopped up to the cut. If an offset in between is missing, it rewinds the files and
// fails: the record that replaced it, or the commit that allowed its deletion, may lie above the cut.
func (s *saver) copyRest(ctx context.Context, end search.Result) error {
	compacted := slices.DeleteFunc(slices.Clone(s.copies), func(c *partitionCopy) bool { return !c.topic.compacted })
	others := slices.DeleteFunc(slices.Clone(s.copies), func(c *partitionCopy) bool { return c.topic.compacted })
	var total int64
	for _, c := range s.copies {
		total += int64(end.Cut.Partitions[c.name].End - c.copied)
	}
	progress := s.env.Progress("saving", total)
	defer progress.Done()
	for _, c := range slices.Concat(compacted, others) {
		if failure := s.copyToCut(ctx, c, end, progress); failure != nil {
			return cmp.Or(s.rewind(), failure)
		}
	}
	// The topic may have been deleted and created again under the same name while we read.
	now, failure := s.search.FetchLayout(ctx, s.cluster)
	if failure == nil {
		failure = s.checkSaved(now)
	}
	if failure != nil {
		return cmp.Or[error](s.rewind(), search.TransientError{Err: failure})
	}
	return nil
}

func (s *saver) rewind() error {
	for _, c := range s.copies {
		if err := c.file.Rewind(c.mark); err != nil {
			return err
		}
	}
	return nil
}

// copyToCut appends the records of one partition that lie between its mark and the cut.
func (s *saver) copyToCut(ctx context.Context, c *partitionCopy, end search.Result, progress *cli.Progress) error {
	stable := end.Stable[c.name]
	bound := end.Cut.Partitions[c.name]
	seen := search.Continuity{Next: c.copied}
	if stable < c.copied {
		return search.Transientf("the last stable offset of %s has gone back", c.name)
	}
	visitor := scan.Visitor{
		Batch: func(_ scan.Range, b record.Batch) error {
			seen.Add(b)
			return nil
		},
		Record: func(p *kgo.FetchPartition, r *kgo.Record) error {
			if offset := model.Offset(r.Offset); offset >= stable && !bound.Has(model.ProducerID(r.ProducerID), offset) {
				return nil
			}
			return c.append(p, r)
		},
		Step: func(step scan.Step) error {
			progress.Add(step.To - step.From)
			seen.Gap = seen.Gap || step.Deleted // a batch arrives whole even if the log now starts inside it
			return nil
		},
	}
	// From the last stable offset on, the cut knows each transaction's outcome, so we read uncommitted and no open
	// transaction blocks us.
	s.reader.Uncommitted = false
	failure := s.reader.Read(ctx, []scan.Range{search.RangeOf(c.name, c.copied, stable)}, visitor)
	if failure == nil {
		s.reader.Uncommitted = true
		failure = s.reader.Read(ctx, []scan.Range{search.RangeOf(c.name, stable, bound.End)}, visitor)
	}
	if failure == nil && !seen.Reaches(bound.End) {
		failure = search.Removed(c.name)
	}
	_, err := c.file.Pause()
	return cmp.Or(err, failure)
}
