package registry

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Topic is the internal topic whose one partition holds the state.
const Topic = meta.SchemasTopic

// ErrNoTopic is the error of an Empty registry for a call that would write.
var ErrNoTopic = errors.New("the topic " + Topic + " does not exist yet")

// Options configure a Registry.
type Options struct {
	// Open gives the log of Topic, which this node leads.
	Open func(model.Partition, model.LeaderEpoch) (coordinator.Log, error)
	// Gate holds calls back while a restore point is taken, and Budget bounds the state's memory. Both may be nil.
	// A write is charged to the user in its context (coordinator.WithUser); without a Budget, all users are one.
	Gate   *partition.Gate
	Budget *coordinator.Budget
	Logger *slog.Logger
	Parse  func(context.Context, schema.Source) (schema.Schema, error)
	// SchemaTextBytes bounds the text that the cache of parsed schemas stands for; 0 is as much as a cache takes.
	SchemaTextBytes int
	// Restores returns a number that grows with each restore from a bucket, and is 0 before the first. It may be nil.
	Restores func() int32
	// Seed returns a large random number once the cluster has had a mirror, and 0 before. It may be nil. A new value makes
	// each context skip ids.
	Seed func() uint64
}

// Registry serves the state while this node leads Topic. All methods may be called concurrently, and return once their
// result is committed. They take any spelling of a subject, and follow no alias: see Resolve. Results share memory with the
// state, and must not be written through.
//
// A refusal is a *rest.Error, and has changed nothing. After coordinator.ErrNotLeader, ErrLoading or ErrUnavailable the call
// may be repeated; a write may have been made, or a part of it.
type Registry struct {
	runtime *coordinator.Runtime[*state] // nil if Empty
	parser  *parser
	history func() history
	// userBytesMax is BytesMax, except in tests.
	userBytesMax int64
}

// New returns a registry that leads nothing yet.
func New(o Options) *Registry {
	if o.Restores == nil {
		o.Restores = func() int32 { return 0 }
	}
	if o.Seed == nil {
		o.Seed = func() uint64 { return 0 }
	}
	past := func() history { return history{restores: o.Restores(), seed: o.Seed()} }
	r := &Registry{parser: newParser(o.Parse, o.SchemaTextBytes), history: past, userBytesMax: BytesMax}
	r.runtime = coordinator.New(coordinator.Options[*state]{
		Logger: o.Logger.With("component", "registry"), Open: o.Open, Gate: o.Gate, Budget: o.Budget,
		New: func(model.Partition, model.LeaderEpoch) *state { return newState(rand.Text(), r.userBytesMax) },
		// Budget is charged one byte for each byte of a record's value, instead of coordinator.UsualWeight: the state is
		// smaller than the records' JSON, and subjects with the same schema share its text.
		Weight: func(coordinator.Record) int { return 1 },
	})
	return r
}

// Empty returns a registry that answers for a cluster in which Topic does not exist. It is not run.
func (r *Registry) Empty() *Registry { return &Registry{parser: r.parser, history: r.history} }

// Run serves until ctx ends.
func (r *Registry) Run(ctx context.Context) error { return r.runtime.Run(ctx) }

// Elected implements coordinator.Elections.
func (r *Registry) Elected(p model.Partition, epoch model.LeaderEpoch) { r.runtime.Elected(p, epoch) }

// Resigned implements coordinator.Elections.
func (r *Registry) Resigned(p model.Partition) { r.runtime.Resigned(p) }

// Stats are the figures of a registry. Schemas counts ids. Bytes is of all users, and BytesMax is the limit of one.
type Stats struct {
	Subjects, Versions, Schemas int
	Bytes, BytesMax             int64
}

// Stats returns the figures, which count what is soft-deleted too. They are zero unless this node has loaded the state.
func (r *Registry) Stats() (stats Stats) {
	if r.runtime != nil {
		r.runtime.Inspect(func(s *state) {
			stats = Stats{Subjects: len(s.subjects), Versions: s.versions, Schemas: len(s.byID), Bytes: s.shares.totalBytes(), BytesMax: r.userBytesMax}
		})
	}
	return stats
}

// read calls look with the state locked. It is a write without records, so it too reveals only what is committed.
func read[T any](ctx context.Context, r *Registry, look func(*state) (T, error)) (T, error) {
	return write(ctx, r, func(e *edit) (T, error) { return look(e.state) })
}

// write calls decide with the state locked, appends the records that decide has put into the edit, and waits for their
// commit. If decide returns an error, nothing is appended.
func write[T any](ctx context.Context, r *Registry, decide func(*edit) (T, error)) (result T, refusal error) {
	var none T
	if r.runtime == nil { // Empty: decide sees a blank state, and there is no log to append to
		e := edit{state: newState("none", BytesMax)}
		if result, refusal = decide(&e); refusal == nil && len(e.records) > 0 {
			return none, ErrNoTopic
		}
		return result, refusal
	}
	// The response to w is nil, or the runtime's error. The results of decide are passed in result and refusal.
	const onlyPartition = 0
	w := coordinator.NewWaiter(func(err error) any { return err })
	response := r.runtime.Do(ctx, onlyPartition, w, func(s *state, _ time.Time) coordinator.Outcome {
		e := edit{state: s}
		o := coordinator.Reply(w, nil)
		result, refusal = decide(&e)
		e.undo() // the edit was tentative: the state changes when the runtime replays the appended records
		if refusal == nil {
			o.Records = e.records
			o.Divisible = true // several batches are safe, since every prefix of an edit leaves a valid state
		}
		if e.grows {
			w.Admission = coordinator.AsNew // fail with ErrFull if Budget has no room
		}
		return o
	})
	err, _ := response.(error)
	switch {
	case errors.Is(err, coordinator.ErrFull):
		return none, rest.Errorf(rest.TooLarge,
			"The registry has no more memory for this user: delete subjects permanently, or raise coordinator.max.bytes.per.user.")
	case errors.Is(err, coordinator.ErrTooLarge):
		return none, rest.Errorf(rest.TooLarge, "The schema is larger than max.message.bytes of %s: set that to %d.", Topic, BatchBytesMax)
	case err != nil:
		return none, err
	}
	return result, refusal
}

// change is write without a result.
func (r *Registry) change(ctx context.Context, decide func(*edit) error) error {
	_, err := write(ctx, r, func(e *edit) (struct{}, error) { return struct{}{}, decide(e) })
	return err
}
