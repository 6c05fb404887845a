package transaction

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// driver sends the requests of producers to a machine, and checks its invariants after each.
type driver struct {
	*coordinatortest.Driver[*Transactions]
	fresh model.ProducerID
}

func newDriver(t testing.TB) *driver {
	t.Helper()
	d := &driver{Driver: coordinatortest.NewDriver(t, NewTransactions(DefaultConfig(), 1)), fresh: 1000}
	d.Check = d.check
	d.Start()
	return d
}

// withProducer returns a driver and the first producer of the transactional id "t".
func withProducer(t testing.TB) (*driver, Producer) {
	t.Helper()
	d := newDriver(t)
	return d, d.init(NoProducer()).ok()
}

// withOpenTxn is withProducer with a transaction open in partition 0.
func withOpenTxn(t testing.TB) (*driver, Producer) {
	t.Helper()
	d, p := withProducer(t)
	d.add(p, 0).ok()
	return d, p
}

// check verifies the invariants of every transactional id.
func (d *driver) check() {
	d.T.Helper()
	for id, t := range d.M.ids {
		if t.state == Ongoing && len(t.partitions) == 0 || t.state == Empty && len(t.partitions) > 0 {
			d.T.Fatalf("%s: %s with the partitions %v", id, t.state, t.partitions)
		}
		if t.state == Ongoing && t.producer.IsFenced() {
			d.T.Fatalf("%s: a transaction with an epoch that cannot be fenced", id)
		}
		if t.state.ending() && len(t.partitions) == 0 {
			d.T.Fatalf("%s: %s, and no marker will end it", id, t.state)
		}
	}
}

// sent returns the markers whose outcome is committed, and that nobody has written yet.
func (d *driver) sent() (all []Markers) {
	for _, e := range d.Effects {
		all = append(all, e.(Markers))
	}
	return all
}

// markersWritten tells the machine that the markers sent so far are written.
func (d *driver) markersWritten() {
	d.T.Helper()
	sent := d.sent()
	d.Effects = nil
	for _, m := range sent {
		d.Apply(d.M.MarkersWritten(d.Now, m))
	}
	d.Advance(0)
}

// reload has the next coordinator load the log.
func (d *driver) reload() {
	d.T.Helper()
	next := NewTransactions(d.M.config, d.M.epoch+1)
	next.SetImage(d.M.image)
	d.Load(next)
	d.Start()
}

// pending is a request that is answered with an R or an error code.
type pending[R any] struct {
	coordinatortest.Pending[R]
	d *driver
}

func send[R any](d *driver, event func(*waiter) outcome) pending[R] {
	d.T.Helper()
	return pending[R]{coordinatortest.Send[R](d.Driver, func(err error) any { return coordinator.CodeOf(err) }, event), d}
}

func (p pending[R]) now() (answer R, code *kerr.Error) {
	p.d.T.Helper()
	got, _ := p.Any()
	if code, refused := got.(*kerr.Error); refused {
		return answer, code
	}
	return p.Get(), nil
}

func (p pending[R]) ok() R {
	p.d.T.Helper()
	got, code := p.now()
	if code != nil {
		p.d.T.Fatalf("refused with %v", code)
	}
	return got
}

func (p pending[R]) refused(want *kerr.Error) {
	p.d.T.Helper()
	if got, code := p.now(); code != want {
		p.d.T.Fatalf("answer is %v, %v, want %v", got, code, want)
	}
}

const timeout = time.Minute

// init is InitProducerId for the id "t".
func (d *driver) init(expected Producer) pending[Producer] {
	d.T.Helper()
	d.fresh++
	r := Init{ID: "t", Timeout: timeout, Expected: expected, NewProducerID: d.fresh}
	return send[Producer](d, func(w *waiter) outcome { return d.M.Init(d.Now, w, r) })
}

func (d *driver) add(p Producer, partitions ...model.Partition) pending[producers.TxnID] {
	d.T.Helper()
	r := Add{ID: "t", Producer: p, Partitions: inTopic("a", partitions...)}
	return send[producers.TxnID](d, func(w *waiter) outcome { return d.M.Add(d.Now, w, r) })
}

func (d *driver) verify(p Producer, partitions ...model.Partition) pending[producers.TxnID] {
	d.T.Helper()
	r := Add{ID: "t", Producer: p, Partitions: inTopic("a", partitions...), VerifyOnly: true}
	return send[producers.TxnID](d, func(w *waiter) outcome { return d.M.Add(d.Now, w, r) })
}

func (d *driver) end(p Producer, commit bool, g Version) pending[Producer] {
	d.T.Helper()
	d.fresh++
	r := End{ID: "t", Producer: p, Commit: commit, Version: g, NewProducerID: d.fresh}
	return send[Producer](d, func(w *waiter) outcome { return d.M.End(d.Now, w, r) })
}

func inTopic(name string, partitions ...model.Partition) (all []model.TopicPartition) {
	for _, p := range partitions {
		all = append(all, model.TopicPartition{Topic: name, Partition: p})
	}
	return all
}

func (d *driver) wantState(want State) {
	d.T.Helper()
	if t := d.M.ids["t"]; t == nil || t.state != want {
		d.T.Fatalf("the id is %+v, want %s", t, want)
	}
}

var errAppend = errors.New("append")
