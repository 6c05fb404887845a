package transaction

import (
	"testing"
	"time"
)

func TestAPausedCoordinatorLeavesAProducerHalfItsTimeout(t *testing.T) {
	d, p := withOpenTxn(t)
	d.Pause(time.Hour)
	d.add(p, 1).ok()
	d.Advance(timeout/2 - time.Millisecond)
	d.wantState(Ongoing)
	d.Advance(time.Millisecond)
	d.wantState(PrepareAbort)
}

func TestNeitherAPartitionNorANewCoordinatorProlongsATransaction(t *testing.T) {
	f := func(late func(*driver, Producer)) {
		t.Helper()
		d, p := withOpenTxn(t)
		d.Advance(timeout - time.Millisecond)
		late(d, p)
		d.wantState(Ongoing)
		d.Advance(time.Millisecond)
		d.wantState(PrepareAbort)
	}
	f(func(d *driver, p Producer) { d.add(p, 1).ok() })
	f(func(d *driver, _ Producer) { d.reload() })
}
