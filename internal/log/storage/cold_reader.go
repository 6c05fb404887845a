package storage

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
)

const (
	// pieceDoublingsMax lets a piece grow to what consumers fetch from a partition by default.
	pieceDoublingsMax = 2
	// fetchPauseEnough is after how much pausing a fetch should answer with what it has. A slow pace then makes responses
	// small, not late, and they hold little memory.
	fetchPauseEnough = 250 * time.Millisecond
	// fetchPauseMax is after how much pausing a fetch is no longer paced. Its client would time out and ask again, for ever.
	fetchPauseMax = 10 * time.Second
)

// Growing is the partitions of a fetch.
type Growing interface {
	// Growth returns the sum of their Log.Growth.
	Growth() float64
}

// ColdReader paces the fetches of one consumer, from any number of disks. Half of the charge for cold records falls due as
// they are read, and the rest as they are sent, so that neither the disk nor the CPUs see a burst. The zero value is ready
// for use. It is not safe for concurrent use.
//
// A fetch calls Begin, then Log.Read with Read.Reader and Log.PaceSending for each partition, then End. While its
// response is written, Sent is called.
type ColdReader struct {
	floor      pacing.Floor
	partitions Growing       // of the current fetch; nil once growth is known
	growth     float64       // bytes per second
	paused     time.Duration // in the current fetch and its response
	prepaid    int           // charged by reads since the last PaceSending, in bytes
	doublings  int           // see pieceBytes
	unsent     []unsent
	prefetched map[string]prefetchedRange // by the directory of the log
}

// unsent is the cold records from one disk that a response has yet to send, and what is to be charged for them.
type unsent struct {
	disk        *scheduler
	bytes, cost int
}

// Begin begins a fetch. It first pauses for the end of the previous response, which was less than a piece.
func (r *ColdReader) Begin(partitions Growing) {
	for r.Sending() {
		r.Sent()
	}
	r.partitions, r.paused, r.prepaid = partitions, 0, 0
}

// End ends the reading of a fetch. Its partitions are not referred to afterwards.
func (r *ColdReader) End() { r.partitions = nil }

// PausedEnough reports whether the fetch should read no more partitions.
func (r *ColdReader) PausedEnough() bool { return r.paused >= fetchPauseEnough }

// Sending reports whether there are cold records for which Sent has to be called.
func (r *ColdReader) Sending() bool { return len(r.unsent) > 0 }

// PaceSending tells r that its response has so many bytes from a read of this log that was Cold.
func (l *Log) PaceSending(r *ColdReader, bytes int) {
	r.measureGrowth()
	i := slices.IndexFunc(r.unsent, func(u unsent) bool { return u.disk == &l.disk.scheduler })
	if i < 0 {
		i = len(r.unsent)
		r.unsent = append(r.unsent, unsent{disk: &l.disk.scheduler})
	}
	r.unsent[i].bytes += bytes
	r.unsent[i].cost += max(bytes-r.prepaid, 0)
	r.prepaid = 0
}

// Sent pauses after a piece of the response, 256 KiB, has been sent.
func (r *ColdReader) Sent() {
	if !r.Sending() {
		return
	}
	u := &r.unsent[0]
	disk, cost := u.disk, u.cost
	if u.bytes > coldPieceBytes {
		cost = int(int64(u.cost) * coldPieceBytes / int64(u.bytes))
		u.bytes, u.cost = u.bytes-coldPieceBytes, u.cost-cost
	} else {
		r.unsent = slices.Delete(r.unsent, 0, 1)
	}
	if disk.pacesReads(false) {
		r.pause(disk, cost)
	}
}

// pieceBytes returns how much to read at a time. It doubles after each piece that needed no pause: then the disk's latency
// limits the reader, not its pace. r may be nil.
func (r *ColdReader) pieceBytes() int {
	if r == nil {
		return coldPieceBytes
	}
	return coldPieceBytes << r.doublings
}

func (r *ColdReader) pauseAfterRead(disk *scheduler, bytes int) {
	r.measureGrowth()
	cost := max(bytes/2, accessCost)
	r.prepaid += cost
	before := r.paused
	r.pause(disk, cost)
	r.doublings = min(r.doublings+1, pieceDoublingsMax)
	if r.paused > before {
		r.doublings = 0
	}
}

// measureGrowth asks once for each fetch, and only if it is cold, how fast its partitions grow.
func (r *ColdReader) measureGrowth() {
	if r.partitions != nil {
		r.growth, r.partitions = r.partitions.Growth(), nil
	}
}

func (r *ColdReader) pause(disk *scheduler, cost int) {
	if r.paused < fetchPauseMax {
		r.paused += disk.pauseRead(func(c *pacing.Controller, now time.Time) time.Time {
			return c.AdmitConsumer(&r.floor, now, cost, r.growth)
		})
	}
}
