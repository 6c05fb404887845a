package share

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/share/deadletter"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The tests run in virtual time, in which a commit takes commitTime and all else none.
const (
	commitTime   = 10 * time.Millisecond
	lockDuration = 30 * time.Second
)

func testKey() sharestate.Key { return sharestate.Key{Topic: model.TopicID{1}} }

// memoryStates is the real state machine without a log.
type memoryStates struct {
	sync.Mutex
	machine   *sharestate.States
	downUntil time.Time
}

type stateEvent func(time.Time, *coordinator.Waiter, string, []sharestate.State) coordinator.Outcome

func (s *memoryStates) replay(o coordinator.Outcome) []sharestate.Result {
	for _, r := range o.Records {
		if err := s.machine.Replay(r); err != nil {
			panic(err)
		}
	}
	results, _ := o.Answers[0].Response.([]sharestate.Result)
	return results
}

func (s *memoryStates) commit(event stateEvent, states []sharestate.State) (results []sharestate.Result) {
	<-time.After(commitTime)
	s.Lock()
	defer s.Unlock()
	if time.Now().After(s.downUntil) {
		return s.replay(event(time.Now(), new(coordinator.Waiter), "g", states))
	}
	for range states {
		results = append(results, sharestate.Result{Err: kerr.CoordinatorNotAvailable})
	}
	return results
}

func (s *memoryStates) Read(_ context.Context, _ string, asked []sharestate.State) []sharestate.Result {
	return s.commit(s.machine.Read, asked)
}

func (s *memoryStates) Write(_ context.Context, _ string, updates []sharestate.State) []sharestate.Result {
	return s.commit(s.machine.Write, updates)
}

func (s *memoryStates) failFor(d time.Duration) {
	s.Lock()
	defer s.Unlock()
	s.downUntil = time.Now().Add(d)
}

// fakePartition has offsets 0 to 99. Its leader never learns of another.
type fakePartition struct {
	Log
	epoch   model.LeaderEpoch
	batches []record.Batch
	start   model.Offset
	local   model.Offset // reads below it wait for the object store
}

func batchOfTen(base model.Offset) record.Batch { return batchOfTenAt(base, 0) }

func batchOfTenAt(base model.Offset, ts model.Timestamp) record.Batch {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: base})
	for range 10 {
		b.Append(ts, nil, nil)
	}
	return b.Build()
}

func (*fakePartition) Name() model.TopicPartition          { return model.TopicPartition{Topic: "t"} }
func (*fakePartition) CheckLeader(model.LeaderEpoch) error { return nil }

func (l *fakePartition) State() *partition.State {
	return &partition.State{LeaderEpoch: l.epoch}
}

func (l *fakePartition) Visible(model.LeaderEpoch) (partition.Offsets, error) {
	return partition.Offsets{Start: l.start, LocalStart: l.local, HighWatermark: 100}, nil
}

func (*fakePartition) EpochEnd(_, _ model.LeaderEpoch) (storage.EpochEnd, error) {
	return storage.EpochEnd{EndOffset: 100}, nil
}

func (l *fakePartition) Extent(first, end model.Offset, bytesMax int) (n int, _ error) {
	for _, b := range l.batches {
		if b.LastOffset() >= first {
			n += len(b)
		}
		if b.NextOffset() >= end {
			break
		}
	}
	return min(n, bytesMax), nil
}

func (l *fakePartition) Read(r partition.Read) (read partition.ReadResult, err error) {
	if r.From < l.local {
		return read, partition.ErrRemotePending
	}
	for _, b := range l.batches {
		if b.LastOffset() >= r.From && len(read.Batches) < r.MaxBytes {
			read.Batches = append(read.Batches, b...)
		}
	}
	read.Offsets, err = l.Visible(r.Epoch)
	return read, err
}

// fakeDeadLetters answers each write of dead letters with what the test sends.
type fakeDeadLetters chan error

func (p fakeDeadLetters) Write(ctx context.Context, _ settings.DeadLetter, _ []deadletter.Letter) error {
	select {
	case err := <-p:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// leader is a node that leads the one partition of group g.
type leader struct {
	*Manager
	t           *testing.T
	states      *memoryStates
	log         *fakePartition
	deadLetters fakeDeadLetters
	stop        func()
	image       atomic.Pointer[meta.Image]
}

func withLeader(t *testing.T, test func(*testing.T, *leader)) {
	synctest.Test(t, func(t *testing.T) {
		states := &memoryStates{machine: sharestate.NewStates()}
		states.replay(states.machine.Initialize(time.Now(), new(coordinator.Waiter), "g", []sharestate.Key{testKey()}))
		test(t, newLeader(t, states, 0))
	})
}

func newLeader(t *testing.T, states *memoryStates, epoch model.LeaderEpoch) *leader {
	l := &leader{t: t, states: states, log: &fakePartition{epoch: epoch}, deadLetters: make(fakeDeadLetters)}
	l.image.Store(&meta.Image{Version: meta.Version5})
	l.set("share.auto.offset.reset", "earliest")
	l.set("errors.deadletterqueue.topic.name", "dlq.g")
	for i := range model.Offset(10) {
		l.log.batches = append(l.log.batches, batchOfTen(10*i))
	}
	l.Manager = NewManager(Options{
		Image: l.image.Load, States: states, DeadLetters: l.deadLetters, Logger: slog.New(slog.DiscardHandler),
		Static: map[string]string{"group.share.max.share.sessions": "10", "group.share.partition.max.record.locks": "60"},
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.Run(ctx) })
	l.stop = func() { cancel(); running.Wait() }
	t.Cleanup(l.stop)
	return l
}

// set changes a setting of the group.
func (l *leader) set(name, value string) {
	old := l.image.Load()
	image, _, err := old.Apply([]meta.Record{
		&meta.ConfigRecord{Resource: meta.Resource{Type: meta.GroupResource, Name: "g"}, Name: name, Value: value},
	}, old.Index+1)
	require.NoError(l.t, err)
	l.image.Store(image)
}

// member is a share consumer. It calls the manager as package api does.
type member struct {
	*leader
	request Request
	hangUp  func()
}

func (l *leader) member(name string) *member {
	m := &member{leader: l, request: Request{Group: "g", Member: name, Add: []sharestate.Key{testKey()}}}
	m.request.Connection, m.hangUp = context.WithCancel(l.t.Context())
	return m
}

// ask sends acknowledgements, and waits up to a minute for records. A request-level error is returned in both Err and
// AckErr.
func (m *member) ask(records int, acks ...inflight.Ack) Part {
	m.request.Watch = partition.NewWatch()
	v, err := m.Begin(m.request)
	if err != nil {
		return Part{Err: err, AckErr: err}
	}
	closes := m.request.Epoch == CloseEpoch
	m.request.Epoch++
	parts := []Part{{Key: testKey(), Log: m.log, Acks: acks}}
	v.Acknowledge(parts)
	for over := time.After(time.Minute); records > 0 && !v.Prepare(m.t.Context(), nil, parts, 1).Urgent; {
		if n, _ := v.Acquire(parts, Limits{RecordsMax: records, BytesMax: 1 << 20}); n > 0 {
			break
		}
		select {
		case <-m.request.Watch.C():
		case <-over:
			records = 0
		}
	}
	v.End(closes)
	v.Await(m.t.Context(), parts)
	return parts[0]
}

func (m *member) wantAcquired(records int, want string) Part {
	m.t.Helper()
	p := m.ask(records)
	if got := fmt.Sprint(p.Acquired); got != want || p.Err != nil {
		m.t.Errorf("%s got %s, %v; want %s", m.request.Member, got, p.Err, want)
	}
	return p
}

func ack(kind int8, first, last model.Offset) inflight.Ack {
	return inflight.Ack{First: first, Last: last, Types: []int8{kind}}
}

func (m *member) acks(kind int8, first, last model.Offset) {
	m.t.Helper()
	if err := m.ask(0, ack(kind, first, last)).AckErr; err != nil {
		m.t.Errorf("%s acknowledges %d to %d: %v", m.request.Member, first, last, err)
	}
}

// close ends the member's session in good order.
func (m *member) close(acks ...inflight.Ack) {
	m.t.Helper()
	m.request.Epoch = CloseEpoch
	require.NoError(m.t, m.ask(0, acks...).AckErr)
}
