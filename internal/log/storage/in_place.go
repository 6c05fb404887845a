package storage

import (
	"errors"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
)

// An open file takes writes and syncs after somebody has removed, renamed or replaced it, or a directory above it. The next start
// would not find those records. So an append first checks that the active segment's name still leads to its open file.
//
// A check takes about a microsecond. Each append has one, unless the disk gets more than placeChecksPerMillisecond. Beyond that rate a
// log is checked only if it has not been for placeCheckMillisecondsMax, which bounds the cost by the number of busy logs.
const (
	placeChecksPerMillisecond = 8
	placeCheckMillisecondsMax = 250
)

// placeChecks counts the checks of a disk's logs. A race costs a few checks more.
type placeChecks struct {
	at    atomic.Int64 // the millisecond that count is about
	count atomic.Int32
	// dataDir is DiskOptions.CheckDataDir, and dataDirAt the millisecond of its last call.
	dataDir   func() error
	dataDirAt atomic.Int64
}

// take reports whether there is room for another check at this time.
func (c *placeChecks) take(now model.Timestamp) bool {
	if at := c.at.Load(); at < int64(now) || at > int64(now)+placeCheckMillisecondsMax { // or the clock was set back
		c.at.Store(int64(now))
		c.count.Store(0)
	}
	return c.count.Load() < placeChecksPerMillisecond && c.count.Add(1) > 0
}

// placeState is what a log knows of its active segment's name. Log.write guards it.
type placeState struct {
	checked model.Timestamp
	lost    bool // the last check has failed
}

// checkPlaceIfDue is checkPlace for an append. The caller holds write, and not syncing.
func (ae *activeEnd) checkPlaceIfDue(now model.Timestamp) error {
	l := ae.log
	p := &ae.place
	if since := now - p.checked; !l.disk.placeChecks.take(now) && !p.lost && max(since, -since) < placeCheckMillisecondsMax {
		return nil
	}
	if c := &l.disk.placeChecks; c.dataDir != nil && c.dataDirAt.Swap(int64(now)) != int64(now) {
		if err := c.dataDir(); err != nil {
			return l.disk.fail("look for the data directory", err)
		}
	}
	err := ae.checkPlace()
	news := err != nil && !p.lost
	p.checked, p.lost = now, err != nil
	if !news {
		return err
	}
	// The ledger tells the next start how far the log has reached, in case it finds an old copy in its place.
	return errors.Join(err, l.syncUnlessClosed(), l.disk.writeLedger())
}

// checkPlace returns a *CorruptError if the next start would not find all of the active segment. Other errors of the disk are left to
// the next write. The caller holds write.
func (ae *activeEnd) checkPlace() error {
	s := ae.log.active()
	size, err := ae.sizeByName()
	switch {
	case isNotExist(err):
		return &CorruptError{Path: s.logPath, Offset: s.base, Reason: "the file or its directory was removed, renamed or replaced"}
	case err == nil && size < s.size.Load():
		return &CorruptError{Path: s.logPath, Position: size, Offset: s.base, Reason: "the file was truncated or overwritten"}
	}
	return nil
}

func (ae *activeEnd) sizeByName() (int64, error) {
	s := ae.log.active()
	if s.file != nil {
		return s.file.SizeAt(s.logPath)
	}
	info, err := ae.log.fs.Stat(s.logPath)
	return info.Size, err
}

// isInPlace reports whether the log's directory may be written to. Otherwise it is missing, or is not this log's any more.
func (ae *activeEnd) isInPlace() bool {
	l := ae.log
	l.write.Lock()
	defer l.write.Unlock()
	return l.closed || ae.checkPlace() == nil
}
