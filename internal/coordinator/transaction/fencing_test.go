package transaction

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// initAt initializes the transactional id, and sets its producer's epoch.
func (d *driver) initAt(epoch model.ProducerEpoch) Producer {
	d.T.Helper()
	d.init(NoProducer()).ok()
	t := *d.M.ids["t"]
	t.producer.Epoch = epoch
	d.Apply(d.M.decide(&t))
	return t.producer
}

// wantFenced fails unless every request of p is refused and changes nothing.
func (d *driver) wantFenced(p Producer) {
	d.T.Helper()
	records := len(d.Log)
	_, init := d.init(p).now()
	_, add := d.add(p, 0).now()
	_, verify := d.verify(p, 0).now()
	codes := []*kerr.Error{init, add, verify}
	for _, g := range []Version{Version0, Version2} {
		for _, commit := range []bool{true, false} {
			_, code := d.end(p, commit, g).now()
			codes = append(codes, code)
		}
	}
	for i, code := range codes {
		if code != kerr.ProducerFenced {
			d.T.Fatalf("request %d of %v, with the id at %+v: %v", i, p, d.M.ids["t"], code)
		}
	}
	if len(d.Log) != records {
		d.T.Fatalf("%v has changed the id", p)
	}
}

// No id and epoch that a fenced producer ever had is accepted again, whatever its successor does, even if the epochs run
// out or the coordinator changes. The test runs random histories of two producers.
func TestAFencedProducerStaysFenced(t *testing.T) {
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 2))
		d := newDriver(t)
		d.metadata(&meta.VersionRecord{Version: meta.Newest})
		p := d.initAt(math.MaxInt16 - 1 - model.ProducerEpoch(rng.IntN(6)))
		had := []Producer{p}
		work := func(check func()) {
			for range rng.IntN(4) {
				d.markersWritten() // a new coordinator may have sent markers again
				d.add(p, 0).ok()
				check()
				switch rng.IntN(4) {
				case 0:
					d.Advance(timeout)
					d.markersWritten()
					check()
					d.markersWritten()
					p = d.init(p).ok()
				case 1:
					again := d.init(p)
					d.markersWritten()
					p = again.ok()
				default:
					p = d.end(p, rng.IntN(2) == 0, Version(2*rng.IntN(2))).ok()
					check()
					d.markersWritten()
				}
				had = append(had, p)
				check()
			}
		}
		work(func() {})
		fenced := had
		check := func() {
			if rng.IntN(3) == 0 {
				d.reload()
			}
			for _, old := range fenced {
				d.wantFenced(old)
			}
		}
		if rng.IntN(2) == 0 { // the successor's first request ends with the decision to abort
			d.add(p, 0).ok()
			starting := d.init(NoProducer())
			d.Advance(WaitMax)
			starting.refused(kerr.ConcurrentTransactions)
			check()
			d.markersWritten()
			check()
		}
		d.markersWritten()
		p = d.init(NoProducer()).ok()
		check()
		work(check)
	}
}

// A delayed duplicate of a producer's InitProducerId must not abort its next transaction.
func TestADelayedInitEndsNothing(t *testing.T) {
	d, before := withProducer(t)
	p := d.init(before).ok()
	d.add(p, 0).ok()
	d.init(before).refused(kerr.ProducerFenced)
	d.end(p, true, Version0).ok()
}

// A producer that retries because a failover lost its response must not be fenced.
func TestRetriesOutliveTheCoordinator(t *testing.T) {
	for _, epoch := range []model.ProducerEpoch{3, math.MaxInt16 - 1} {
		d := newDriver(t)
		d.metadata(&meta.VersionRecord{Version: meta.Newest})
		p := d.initAt(epoch)
		next := d.init(p).ok()
		d.reload()
		if again := d.init(p).ok(); again != next {
			t.Errorf("InitProducerId answers %v, then %v", next, again)
		}

		d = newDriver(t)
		p = d.initAt(epoch)
		d.add(p, 0).ok()
		next = d.end(p, true, Version2).ok()
		d.markersWritten()
		d.Advance(staleMax)
		d.reload()
		if again := d.end(p, true, Version2).ok(); again != next {
			t.Errorf("EndTxn answers %v, then %v", next, again)
		}
	}
}
