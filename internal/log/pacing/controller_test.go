package pacing

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const (
	mebi  = 1 << 20
	piece = 128 << 10
)

// reader reads pieces as fast as it is allowed to.
type reader struct {
	growth float64       // of its partitions, in bytes per second
	took   time.Duration // for a piece
	away   time.Duration // between fetches, which have 32 pieces

	floor  Floor
	next   time.Time
	pieces int
}

// disk simulates a disk with producers and readers, in steps of 100 µs. A commit ends every two milliseconds.
type disk struct {
	Controller
	// wait returns how long a commit waits while so many MiB/s are read.
	wait    func(rate float64) time.Duration
	readers []*reader

	now    time.Time
	recent []time.Time // when the pieces of the last 20 ms were read
	random *rand.Rand
}

func newDisk(wait func(float64) time.Duration) *disk {
	d := &disk{wait: wait, now: time.Unix(1_000_001, 0), random: rand.New(rand.NewPCG(1, 2))}
	d.run(time.Second)
	return d
}

func (d *disk) add(r reader) {
	r.took = max(r.took, 200*time.Microsecond)
	d.readers = append(d.readers, &r)
}

// outcome is what a run has measured.
type outcome struct {
	rates []float64 // of the readers, in MiB/s
	total float64
	p90   time.Duration // of the commits' waits
}

func (d *disk) run(length time.Duration) outcome {
	const step, commitEvery, memory = 100 * time.Microsecond, 20, 20 * time.Millisecond
	o := outcome{rates: make([]float64, len(d.readers))}
	var waits []time.Duration
	for n := range length / step {
		d.now = d.now.Add(step)
		for i, r := range d.readers {
			if r.next.After(d.now) {
				continue
			}
			r.next = d.AdmitConsumer(&r.floor, d.now, piece, r.growth).Add(r.took)
			r.pieces++
			if r.pieces%32 == 0 {
				r.next = r.next.Add(r.away)
			}
			d.recent = append(d.recent, d.now)
			o.rates[i] += float64(piece) / mebi / length.Seconds()
			o.total += float64(piece) / mebi / length.Seconds()
		}
		if n%commitEvery == 0 {
			d.recent = slices.DeleteFunc(d.recent, func(at time.Time) bool { return d.now.Sub(at) >= memory })
			wait := d.wait(float64(len(d.recent)*piece) / mebi / memory.Seconds())
			wait = time.Duration(float64(wait) * (0.75 + d.random.Float64()/2))
			d.Committed(d.now, wait)
			waits = append(waits, wait)
		}
	}
	slices.Sort(waits)
	o.p90 = waits[len(waits)*9/10]
	return o
}

// settled returns the outcome after the controller has had time to adapt.
func (d *disk) settled() outcome {
	d.run(probePeriod)
	return d.run(2 * probePeriod)
}

// tolerating is a disk whose commits wait a millisecond, and as long as is tolerated if so many MiB/s are read.
func tolerating(rate float64) func(float64) time.Duration {
	return func(read float64) time.Duration {
		return time.Duration(float64(time.Millisecond) * (1 + (tolerance-1)*read/rate))
	}
}

// limitedTo is a volume whose commits wait twenty times as long once its throughput is used up.
func limitedTo(rate float64) func(float64) time.Duration {
	return func(read float64) time.Duration {
		if read > rate {
			return 20 * time.Millisecond
		}
		return time.Millisecond
	}
}

func between(t *testing.T, what string, got, least, most float64) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s is %.1f, want %.1f to %.1f", what, got, least, most)
	}
}

func TestReaderThatDoesNoHarmIsHardlySlowed(t *testing.T) {
	d := newDisk(limitedTo(10_000))
	d.add(reader{})
	between(t, "the rate", d.settled().total, 590, 625) // it could read 625 MiB/s, but for the probes
}

func TestRateSettlesWhereCommitsWaitAsLongAsIsTolerated(t *testing.T) {
	for _, rate := range []float64{40, 100, 300} {
		d := newDisk(tolerating(rate))
		d.add(reader{})
		between(t, "the rate", d.settled().total, 0.8*rate, rate+2.5*rateMin/mebi) // the baseline includes rateMin
	}
}

func TestFewCommitsMeetTheLimitOfAVolume(t *testing.T) {
	d := newDisk(limitedTo(100))
	d.add(reader{})
	o := d.settled()
	between(t, "the rate", o.total, 60, 100)
	between(t, "the commits' p90 in ms", o.p90.Seconds()*1000, 1, 2)
}

// A baseline that included the reader's effect would let the rate rise a little more with every adjustment.
func TestBaselineDoesNotDriftUnderAPermanentReader(t *testing.T) {
	d := newDisk(tolerating(100))
	d.add(reader{})
	d.run(time.Minute)
	early := d.settled().total
	d.run(3 * time.Minute)
	between(t, "the later rate", d.settled().total, 0.9*early, 1.1*early)
	between(t, "the baseline in ms", d.baseline().Seconds()*1000, 1, 1.3)
}

// The producers' own load changes their latency, while the reader's effect stays in proportion.
func TestBaselineFollowsTheProducersLoad(t *testing.T) {
	for _, factor := range []float64{0.2, 5} {
		d := newDisk(tolerating(100))
		d.add(reader{})
		d.run(time.Minute)
		before := d.settled().total
		d.wait = func(rate float64) time.Duration { return time.Duration(factor * float64(tolerating(100)(rate))) }
		d.run(6 * probePeriod)
		between(t, "the rate", d.settled().total, 0.85*before, 1.15*before)
	}
}

func TestReaderThatCameBeforeTheProducersGetsABaseline(t *testing.T) {
	d := &disk{wait: tolerating(100), now: time.Unix(1_000_001, 0), random: rand.New(rand.NewPCG(1, 2))}
	d.Bypassed(d.now)
	d.add(reader{})
	between(t, "the rate", d.run(3*time.Second).total, 80, 140)
}

// Reads that are not paced, such as a search's, must not pass for the disk's normal state.
func TestBypassingReadsStayOutOfTheBaseline(t *testing.T) {
	d := newDisk(tolerating(100))
	d.wait = func(float64) time.Duration {
		d.Bypassed(d.now)
		return 30 * time.Millisecond
	}
	d.run(2 * probePeriod)
	between(t, "the baseline in ms", d.baseline().Seconds()*1000, 1, 1.3)
}

// The consumer's own process keeps the CPUs busy between its fetches.
func TestGapsBetweenFetchesStayOutOfTheBaseline(t *testing.T) {
	d := newDisk(tolerating(100))
	d.add(reader{away: 150 * time.Millisecond})
	d.wait = func(float64) time.Duration {
		if d.window.probes() {
			return time.Millisecond
		}
		return 3 * time.Millisecond / 2
	}
	d.settled()
	between(t, "the baseline in ms", d.baseline().Seconds()*1000, 1, 1.3)
}

// A rate that rose while a quota held the reader back would let the next one in at full speed.
func TestUnusedRateDoesNotRise(t *testing.T) {
	d := newDisk(limitedTo(10_000))
	d.add(reader{took: 10 * time.Millisecond})
	d.settled()
	between(t, "the controller's rate", d.adaptiveRate(), rateInitial, rateInitial)
}

func TestReadersShareTheRateEvenly(t *testing.T) {
	d := newDisk(tolerating(100))
	for range 4 {
		d.add(reader{})
	}
	o := d.settled()
	between(t, "the sum", o.total, 80, 140)
	for _, rate := range o.rates {
		between(t, "a reader's rate", rate, 0.22*o.total, 0.28*o.total)
	}
}

// Commits suffer from any reading here. Each reader still gains on its own producers, though it spends a part of its time
// between fetches, and the floors take nothing from a reader whose partitions do not grow.
func TestEveryReaderOutrunsItsProducers(t *testing.T) {
	d := newDisk(limitedTo(10_000))
	d.wait = func(float64) time.Duration {
		if d.currentRate() > rateMin {
			return time.Second / 50
		}
		return time.Millisecond
	}
	growths := []float64{100, 100, 30}
	for _, growth := range growths {
		d.add(reader{growth: growth * mebi, away: 10 * time.Millisecond})
	}
	d.add(reader{})
	o := d.settled()
	for i, growth := range growths {
		between(t, "a reader's rate", o.rates[i], 1.95*growth, 2.2*growth)
	}
	between(t, "the rate of the reader without growth", o.rates[3], 0.9*rateMin/mebi, 1.5*rateMin/mebi)
}

func TestEveryReaderOfManyGetsTheLowestFloor(t *testing.T) {
	d := newDisk(tolerating(1))
	d.Limit = 2 * mebi
	for range 20 {
		d.add(reader{})
	}
	for _, rate := range d.settled().rates {
		between(t, "a reader's rate", rate, 0.98, 1.3)
	}
}

func TestOperatorsLimitHoldsWhateverCommitsSuffer(t *testing.T) {
	f := func(limit Limit, least, most float64) {
		t.Helper()
		d := newDisk(limitedTo(20))
		d.Limit = limit
		d.add(reader{growth: 100 * mebi})
		d.add(reader{})
		between(t, "the sum", d.settled().total, least, most)
	}
	f(5*mebi, 4.9, 5.1)
	f(200*mebi, 195, 201)
	f(Unlimited, 1249, 1251)
}

func TestOperatorsLimitIsForReadsAlone(t *testing.T) {
	d := newDisk(limitedTo(10_000))
	d.Limit = mebi
	never := d.now.Add(time.Hour)
	between(t, "a read's pause", d.AdmitRead(d.now, 10*mebi, never).Sub(d.now).Seconds(), 9.9, 10)
	between(t, "a job's pause", d.Admit(d.now, 10*mebi, never).Sub(d.now).Seconds(), 0.07, 0.08)
}

func TestOccasionalLargeStepsDoNotRaiseTheRate(t *testing.T) {
	d := newDisk(limitedTo(10_000))
	for range 200 {
		d.Admit(d.now, mebi, d.now.Add(time.Hour))
		d.run(100 * time.Millisecond)
	}
	between(t, "the controller's rate", d.adaptiveRate(), rateInitial, rateInitial)
}
