package pacing

import "time"

const (
	// catchUpFactor is how many times as fast as its work grows a job may always go. With 2 a reader catches up in no
	// more time than it has been away.
	catchUpFactor = 2
	// FloorMin is the lowest floor in bytes per second. It bounds a pause, however many jobs share a disk.
	FloorMin = 1 << 20
	// floorCredit is for how long an unused floor is kept. The time between a consumer's fetches thereby counts as a pause.
	floorCredit = 250 * time.Millisecond
)

// Floor is the rate below which a job that is never due is not slowed, such as a consumer or a move. The zero value is ready for use.
type Floor struct {
	paidUntil time.Time // when the job's bytes so far are paid for at that rate
}

// Latest counts the bytes of a step that has just ended, and returns when the next one begins at the latest. The job's work grows by
// growth bytes per second.
func (f *Floor) Latest(now time.Time, bytes int, growth float64) time.Time {
	if f.paidUntil.After(now) { // a job that was faster than its floor owes nothing for that
		f.paidUntil = now
	}
	f.paidUntil = later(f.paidUntil, now.Add(-floorCredit)).Add(TimeAtFloor(bytes, growth))
	return f.paidUntil
}

// TimeAtFloor returns how long bytes take at the floor of a job whose work grows by so many bytes per second.
func TimeAtFloor(bytes int, growth float64) time.Duration {
	return timeFor(bytes, max(catchUpFactor*growth, FloorMin))
}
