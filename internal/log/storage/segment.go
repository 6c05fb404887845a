package storage

import (
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// logSegment is a part of the log: a .log file of record batches, one after the other, and its indexes. All but the
// last, active segment are sealed: they change only by truncation and by being replaced.
type logSegment struct {
	base    model.Offset // the file's name; no record in it is below
	path    string       // of its files, without suffix
	logPath string

	// size is the size of the whole batches. The file may have zeros after them that were written
	// ahead. Readers stay below the size that they have read under Log.mu together with the log's
	// end.
	size atomic.Int64
	// fromDisk is the position below which bytes may have been read back from the disk. Above it the page cache has
	// exactly what this process wrote. It only grows.
	fromDisk atomic.Int64
	offsets  indexFile
	times    timeIndex
	aborted  txnIndex
	gaps     gapSums

	damage atomic.Pointer[segmentDamage] // nil unless it is known to be damaged (damage.go)
	lost   atomic.Pointer[[]Range]       // see lostRanges

	truncations int // how often the file was truncated; Log.mu guards it

	// The rest belongs to the writer (Log.write).

	age
	inheritsAge bool              // it has the age of the segment before, which the cleaner has sealed early
	linked      bool              // one of its files had a second link when the log was opened (linked.go)
	unread      bool              // the first batch was not read yet
	newest      segment.TimeEntry // the greatest timestamp so far; offset -1 if it is unknown
	last        batchID           // of the last batch; it may be unknown in a sealed segment
	sinceIndex  int               // bytes since the last index entry
	sealedAt    int               // the number of time entries when sealing last added one
	file        *handle           // set for the last segment only, unless WriteFiles has closed it; changed under Log.mu too

	// indexesSynced is set if the segment is sealed and its index files are durable. Log.maintenance
	// guards it.
	indexesSynced bool
	sums          segmentSums    // likewise
	record        *segmentRecord // likewise; what the manifest has about a sealed segment, or nil
	// unverified is set while the offset and time index were not compared with their checksums. It has the last time entry.
	unverified atomic.Pointer[segment.TimeEntry]
}

// age records when a segment's records were written, for segment.ms and max.compaction.lag.ms.
type age struct {
	created        time.Time       // when it was first written, if known
	firstTimestamp model.Timestamp // of the first batch; NoTimestamp if the segment is empty or it is unknown
	// oldest is the smallest valid timestamp, or NoTimestamp. Of the batches from before a restart only the first
	// counts, and it is read on demand.
	oldest model.Timestamp
}

// newAge returns the age of a segment that gets its first record now.
func newAge(now time.Time) age {
	return age{created: now, firstTimestamp: model.NoTimestamp, oldest: model.NoTimestamp}
}

// pageBytes is at least the system's page size: the least that is read from the disk without
// read-ahead.
const pageBytes = 64 << 10

// newSegment describes a segment whose files the caller makes or has found.
func newSegment(dir string, base model.Offset) *logSegment {
	path := segmentPath(dir, base)
	s := &logSegment{base: base, path: path, logPath: path + logSuffix, age: newAge(time.Now())}
	s.newest = segment.NoTimeEntry(base)
	s.offsets = indexFile{path: path + indexSuffix, entrySize: segment.OffsetEntrySize, base: base}
	s.times = timeIndex{path: path + timeSuffix, entrySize: segment.TimeEntrySize, base: base, last: s.newest}
	s.aborted = txnIndex{path: path + txnSuffix}
	return s
}

// segmentEnd returns the end (exclusive) of segment i in a list that ends at end.
func segmentEnd(segments []*logSegment, i int, end model.Offset) model.Offset {
	if i+1 < len(segments) {
		return segments[i+1].base
	}
	return end
}

// noteFromDisk records that the file was read from the disk up to a position, and so to the end
// of that page.
func (s *logSegment) noteFromDisk(to int64) {
	for to = (to + pageBytes - 1) / pageBytes * pageBytes; ; {
		before := s.fromDisk.Load()
		if to <= before || s.fromDisk.CompareAndSwap(before, to) {
			return
		}
	}
}

// openSegment opens a segment's .log for writing, and creates it if there is none.
func (ae *activeEnd) openSegment(s *logSegment) error {
	f, err := ae.log.fs.OpenReadWrite(s.logPath)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	s.file = ae.writeHandle(f)
	return nil
}

// add records a batch at a position: index entries at the index's interval, and the greatest
// timestamp. As in Kafka's LogSegment.append, a batch's entry has its last offset and its
// position.
func (s *logSegment) add(fs vfs.FS, b record.Batch, position int64, interval int) error {
	if s.index(b, position, interval) {
		return s.flushIndexes(fs)
	}
	return nil
}

// index is add in memory. It reports whether it is time to flush.
func (s *logSegment) index(b record.Batch, position int64, interval int) (full bool) {
	if s.firstTimestamp == model.NoTimestamp {
		s.firstTimestamp = b.MaxTimestamp()
	}
	s.last = batchIDOf(b, position)
	s.gaps.add(s.base, b, position)
	s.noteNewest(b)
	s.noteAge(b)
	if isFiller(b) {
		s.noteFiller(b)
	}
	if s.sinceIndex > interval {
		entry := segment.OffsetEntry{Offset: b.LastOffset(), Position: position}.Encode(s.base)
		full = s.offsets.append(entry[:])
		full = s.times.maybeAdd(s.newest) || full
		s.sinceIndex = 0
	}
	s.sinceIndex += batchSize(b)
	return full
}

// noteNewest raises the segment's greatest timestamp to that of a batch.
func (s *logSegment) noteNewest(header record.Batch) {
	if ts := header.MaxTimestamp(); ts > s.newest.Timestamp {
		s.newest = segment.TimeEntry{Timestamp: ts, Offset: header.LastOffset()}
	}
}

// noteAge records how old a batch is, of which only the header may be in memory: by its first
// record, or by all if they have one timestamp.
func (s *logSegment) noteAge(b record.Batch) {
	ts := b.MaxTimestamp()
	if a := b.Attributes(); !a.LogAppendTime() && !a.DeleteHorizon() && b.BaseTimestamp() >= 0 {
		ts = min(ts, b.BaseTimestamp())
	}
	if ts >= 0 && (s.oldest < 0 || ts < s.oldest) {
		s.oldest = ts
	}
}

// oldestWrite returns when the oldest record was written, as far as that is known: by its timestamp,
// or by the broker's clock if that is earlier.
func (s *logSegment) oldestWrite() time.Time {
	if s.oldest >= 0 && s.oldest.Time().Before(s.created) {
		return s.oldest.Time()
	}
	return s.created
}

// loadOldestWrite is like oldestWrite, for a sealed segment. It may have to read the first batch.
func (s *logSegment) loadOldestWrite(c *handleCache) (time.Time, error) {
	if s.unread {
		h, err := c.open(s.logPath)
		if err != nil {
			return time.Time{}, err
		}
		defer h.release()
		if err := s.readFirst(h, s.size.Load()); err != nil {
			return time.Time{}, err
		}
	}
	return s.oldestWrite(), nil
}

// batchSize returns the size of a batch of which only the header may be in memory.
func batchSize(header record.Batch) int {
	n, err := record.SizeOf(header)
	if err != nil {
		panic(fmt.Sprintf("storage: batch without a valid length was let through: %v", err))
	}
	return int(n)
}

// batchesIn yields whole batches, up to the first that is not.
func batchesIn(data []byte) iter.Seq[record.Batch] {
	return func(yield func(record.Batch) bool) {
		for len(data) > 0 {
			b, rest, err := record.Split(data)
			if err != nil || !yield(b) {
				return
			}
			data = rest
		}
	}
}

func (s *logSegment) flushIndexes(fs vfs.FS) error {
	return errors.Join(s.offsets.flush(fs), s.times.flush(fs))
}

// seal adds the final entry to the time index, and flushes the buffered entries of both indexes.
func (s *logSegment) seal(fs vfs.FS) error {
	before := s.times.count()
	s.times.maybeAdd(s.newest)
	if n := s.times.count(); n > before {
		s.sealedAt = n
	}
	return s.flushIndexes(fs)
}

// syncIndexes makes the content of the index files durable.
func (s *logSegment) syncIndexes(fs vfs.FS) error {
	return errors.Join(syncFile(fs, s.offsets.path), syncFile(fs, s.times.path), s.aborted.sync(fs))
}

// largestTimestamp returns the greatest timestamp in a sealed segment.
func (s *logSegment) largestTimestamp(c *handleCache) (segment.TimeEntry, error) {
	if s.newest.Timestamp != model.NoTimestamp {
		return s.newest, nil
	}
	e, err := s.lastTimeEntry(c)
	if err == nil {
		s.newest = e
	}
	return e, err
}

// indexFull reports whether an index file has no room for another entry.
func (s *logSegment) indexFull(indexBytes int) bool {
	return s.offsets.count() >= indexBytes/segment.OffsetEntrySize || s.times.count() >= indexBytes/segment.TimeEntrySize-1
}

// fileNames returns all files that a segment may have, the .log first.
func (s *logSegment) fileNames() []string {
	return []string{s.path + logSuffix, s.path + indexSuffix, s.path + timeSuffix, s.path + txnSuffix}
}
