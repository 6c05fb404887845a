package storage

// If a log's syncs are small, zeros are written ahead of its end (docs/adr/0008): a sync that
// makes the file longer also commits the file system's journal, one over existing blocks does
// not. Measured on ext4 with 4 KiB: 0.25 and 0.13 ms, the writing of the zeros included.
//
// Rolling, Close, truncation and recovery remove the zeros again.
const (
	// aheadBytesMax is the most that is written ahead at a time. Larger amounts gain nothing measurable, and 64 KiB
	// gains a little less.
	aheadBytesMax = 256 << 10
	// aheadSyncsMin is how many syncs, of up to 16 KiB each, the zeros have to serve. With larger
	// syncs a log would write its bytes twice for nothing: at 32 KiB the gain is uncertain, at
	// 256 KiB it is gone.
	aheadSyncsMin = 16
	// aheadBlock is the unit in which a file system allocates space.
	aheadBlock = 4 << 10
)

// aheadState tracks the zeros after the end of the active segment. Log.write guards it.
type aheadState struct {
	filledTo     int64 // the active segment's file has zeros from its end up to here; none if that is less
	bytesWritten int64 // since the last decision
	syncsBefore  int64 // commitState.syncs then
}

// aheadInput is the input of the decision whether to write zeros ahead.
type aheadInput struct {
	end, filledTo int64 // positions in the active segment
	limit         int64 // segment.bytes
	logBytes      int64 // of the log up to end; zeros may double a small log
	bytes, syncs  int64 // written and synced since the last decision
}

// decide returns the position up to which to write zeros (0 for none), and whether to reset the counts of bytes and
// syncs.
func (n aheadInput) decide() (to int64, reset bool) {
	if n.end <= n.filledTo {
		return 0, false
	}
	piece := min(max(n.logBytes, aheadBlock), aheadBytesMax)
	if n.syncs < aheadSyncsMin || n.bytes > n.syncs*(piece/aheadSyncsMin) {
		return 0, n.bytes >= aheadBytesMax
	}
	to = (n.end + piece + aheadBlock - 1) / aheadBlock * aheadBlock
	if to = min(to, n.limit); to <= n.end {
		return 0, true
	}
	return to, true
}

// writeZerosAhead writes zeros after the run of batches that was just written, if that pays off. The run's own sync covers
// them.
//
// Crash points: any part of the zeros may be there, and the file may have any length up to their end. Recovery finds
// no batch in them and truncates them; a end of only zeros does not count as lost data.
func (ae *activeEnd) writeZerosAhead(s *logSegment, run, end int64) error {
	l := ae.log
	a := &ae.ahead
	a.bytesWritten += run
	syncs := l.syncs.Load()
	need := aheadInput{end: end, filledTo: a.filledTo, limit: l.config().SegmentBytes, logBytes: end,
		bytes: a.bytesWritten, syncs: syncs - a.syncsBefore}
	if n := len(l.segments); n > 1 {
		need.logBytes += l.segments[n-2].size.Load() // a log with full segments is not small
	}
	to, reset := need.decide()
	if reset {
		a.bytesWritten, a.syncsBefore = 0, syncs
	}
	if to == 0 {
		return nil
	}
	if _, err := s.file.WriteAt(l.disk.zeros[:to-end], end); err != nil {
		return err
	}
	a.filledTo = to
	return nil
}
