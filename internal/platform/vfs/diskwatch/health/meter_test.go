package health

import (
	"testing"
	"time"
)

// disk feeds a Meter with the samples of an imagined disk.
type disk struct {
	Meter
	now     time.Time
	changes []State
}

func (d *disk) observe(s Sample) {
	was := d.state
	d.now = d.now.Add(Interval)
	d.Observe(d.now, s)
	if d.state != was {
		d.changes = append(d.changes, d.state)
	}
}

// work does one sync after the other for a length of time. Each takes the time each, and writes some bytes.
func (d *disk) work(length, each time.Duration, bytes int64) {
	for at := Interval; at <= length; at += Interval {
		s := Sample{Pending: true, Synced: at%each < Interval, Syncing: bytes}
		s.Overdue, s.Quick = !s.Synced, s.Synced && each < 2*Interval
		if s.Synced {
			s.Written = bytes
		}
		d.observe(s)
	}
}

func (d *disk) want(t *testing.T, want State) {
	t.Helper()
	if got := d.Report(d.now); got.State != want {
		t.Errorf("%+v, want state %d", got, want)
	}
}

const (
	fast    = time.Millisecond
	slow    = 200 * time.Millisecond
	forever = time.Hour
)

func TestADiskIsJudgedByItsSyncs(t *testing.T) {
	f := func(length, each time.Duration, bytes int64, want State) {
		t.Helper()
		var d disk
		d.work(time.Second, fast, 100)
		d.work(length, each, bytes)
		d.want(t, want)
		if len(d.changes) > int(want) {
			t.Errorf("it went through the states %v", d.changes)
		}
	}
	f(time.Minute, fast, 100, Fine)
	f(time.Minute, 50*time.Millisecond, 100, Fine)
	f(3*time.Second, 100*time.Millisecond, 100, Slow)
	f(2200*time.Millisecond, slow, 100, Slow)
	f(time.Minute, slow, 100, Slow)
	f(time.Minute, slow, 20e6, Fine) // 100 MB/s
	f(time.Second, forever, 100, Fine)
	f(2*time.Second, forever, 100, Hung)
	f(time.Minute, 3*time.Second, 100, Hung)
	f(2*time.Second, forever, 200e6, Fine)
	f(25*time.Second, forever, 1e12, Hung)
}

func TestAHiccupIsForgiven(t *testing.T) {
	var d disk
	for range 20 {
		d.work(time.Second, time.Second, 100)
		d.work(3*time.Second, fast, 100)
	}
	if len(d.changes) > 0 || d.Suspect() {
		t.Errorf("it went through the states %v, and is %+v", d.changes, d.Meter)
	}
}

func TestOneStuckOperationAmongQuickOnesIsAHang(t *testing.T) {
	var d disk
	for i := 1; i <= stuckMax; i++ {
		if i == excusedMax && d.Suspect() {
			t.Error("it is not excused")
		}
		d.observe(Sample{Pending: true, Overdue: true, Synced: true, Quick: true})
	}
	d.want(t, Hung)
}

// Each relapse doubles the time that a disk has to be sound, until it has been fine for long.
func TestARelapseDelaysTheRecovery(t *testing.T) {
	var d disk
	f := func(recovery time.Duration) {
		t.Helper()
		d.work(3*time.Second, slow, 100)
		d.work(recovery, fast, 100)
		d.want(t, Slow)
		d.work(2*time.Second, fast, 100)
		d.want(t, Fine)
	}
	for _, seconds := range []int{5, 10, 20, 40, 80, 160, 320, 320} {
		f(time.Duration(seconds) * time.Second)
	}
	d.now = d.now.Add(relapseWithin)
	f(5 * time.Second)
}

func TestIdlenessIsNoRecovery(t *testing.T) {
	var d disk
	d.work(7*time.Second, slow, 100)
	for range 60 * second {
		d.observe(Sample{})
	}
	if r := d.Report(d.now); r.State != Slow || !r.Lasting || r.Fresh || !d.Suspect() {
		t.Errorf("%+v", r)
	}
}

// A disk between fast and slow must not keep itself and all other nodes probing.
func TestAMediocreDiskIsLeftAlone(t *testing.T) {
	var d disk
	d.work(2*time.Second, 50*time.Millisecond, 100)
	if r := d.Report(d.now); !r.Troubled() || !d.Suspect() {
		t.Errorf("at first: %+v", r)
	}
	d.work(5*time.Second, 50*time.Millisecond, 100)
	if r := d.Report(d.now); r.Troubled() || d.Suspect() || !r.Stalling {
		t.Errorf("later: %+v", r)
	}
	d.work(time.Second, slow, 100)
	if r := d.Report(d.now); !r.Troubled() || !d.Suspect() {
		t.Errorf("when it gets worse: %+v", r)
	}
}

func TestOnlyAClearlyWorseNodeLoses(t *testing.T) {
	var (
		fine     = Report{Fresh: true}
		idle     = Report{}
		stalling = Report{Stalling: true, Fresh: true}
		slow     = Report{State: Slow, Stalling: true, Fresh: true}
		hung     = Report{State: Hung, Stalling: true}
	)
	f := func(want bool, r Report, others ...Report) {
		t.Helper()
		if got := r.WorseThanMost(others); got != want {
			t.Errorf("%+v among %+v: %v", r, others, got)
		}
	}
	f(true, slow, fine, fine)
	f(true, slow, fine)
	f(true, slow, fine, fine, fine, slow)
	f(false, slow)
	f(false, slow, fine, slow)
	f(false, slow, fine, stalling)
	f(false, slow, idle, idle)
	f(false, slow, fine.Worst(idle), fine.Worst(stalling))
	f(false, stalling, fine, fine)
	f(false, Report{State: Slow, Fresh: true}, fine, fine) // it is recovering
	f(true, hung, slow, slow)
	f(true, fine.Worst(hung), fine, hung)
	f(false, hung, hung, hung)
	f(false, hung, idle, idle)
}

func TestAMediocreDiskRecoversFromAStall(t *testing.T) {
	var d disk
	d.work(10*time.Second, 50*time.Millisecond, 100)
	d.work(4*time.Second, forever, 100)
	d.want(t, Hung)
	d.work(10*time.Second, 50*time.Millisecond, 100)
	d.want(t, Fine)
}
