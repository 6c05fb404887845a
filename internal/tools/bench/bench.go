// Package bench runs one benchmark: it opens the topic, runs the load (package load), optionally reads back the acknowledged
// records, and checks the result against the requirements. Its messages name chronik-bench's flags.
package bench

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/bench/requirement"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/target"
	"github.com/chronik/chronik/internal/tools/bench/verify"
)

// run is the state of one benchmark.
type run struct {
	Options
	clientOpts []kgo.Opt
	target     *target.Target
	runID      uint64 // random; stamped on every record
	endsBefore map[int32]int64
	cleanup    *verify.Cleanup // nil unless a topic with compaction and retention is verified
}

// Run runs a benchmark with options that passed Check. If it fails after measuring, it returns both a result and an error.
// Unmet requirements are not an error here: CheckResult reports them. Cancelling ctx stops everything at once.
func Run(ctx context.Context, o Options) (found *result.Result, err error) {
	r := &run{
		Options:    o,
		clientOpts: o.Kafka(),
		runID:      rand.Uint64(),
	}
	opening, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := afterClose(o.Early, func() { cancel(errors.New("interrupted before anything was measured")) })
	defer stop()
	if r.target, err = target.Open(opening, o.Options, target.Spec{
		Topic:      o.Topic,
		Partitions: o.Partitions, Replication: o.Replication, Create: o.Plan.Produces(), Settings: o.topicSettings(),
	}); err != nil {
		return nil, OrCause(opening, err)
	}
	defer r.target.Close()
	if r.target.Created && o.Delete {
		// The topic is deleted even if the run was interrupted.
		defer func() { err = errors.Join(err, r.target.Delete(context.WithoutCancel(ctx))) }()
	}
	outcome, err := r.load(ctx, opening)
	if err != nil {
		return nil, OrCause(opening, err)
	}
	return r.evaluate(ctx, outcome)
}

// afterClose calls f when c is closed, unless stop is called first.
func afterClose(c <-chan struct{}, f func()) (stop func()) {
	select {
	case <-c:
		f() // now, so that the caller cannot overtake it
		return func() {}
	default:
	}
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-c:
			f()
		case <-stopped:
		}
	}()
	return func() {
		close(stopped)
		<-ended
	}
}

// OrCause returns the context's cause if it was cancelled, because err is then only a consequence. Otherwise it returns err.
func OrCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// load runs the load against the topic. opening bounds only the preparation.
func (r *run) load(ctx, opening context.Context) (load.Outcome, error) {
	if r.Plan.Transactional {
		served, err := r.target.ServesTransactions(opening)
		if err != nil {
			return load.Outcome{}, err
		}
		if !served {
			return load.Outcome{}, errors.New("--transactional: not all brokers of this cluster serve transactions; leave it out, or " +
				"use --idempotent")
		}
	}
	starts, err := r.target.Starts(opening)
	if err != nil {
		return load.Outcome{}, err
	}
	if r.endsBefore, err = r.target.Ends(opening); err != nil {
		return load.Outcome{}, err
	}
	if r.Plan.ReadsBacklog() && maps.Equal(starts, r.endsBefore) {
		return load.Outcome{}, fmt.Errorf("--topic %s: there is nothing in it to read; produce first", r.Topic)
	}
	r.announce()
	clients := machine.Describe()
	o := load.Options{
		Plan: r.Plan, Client: r.clientOpts, Topic: r.Topic, Run: r.runID, Starts: starts, Ends: r.endsBefore,
		Program: r.Program, Producer: r.Producer, Hooks: r.Hooks, Began: r.Began, Early: r.Early, Second: r.Second,
	}
	if retention, cleaned := r.cleanedAfter(); cleaned && r.Verify && r.target.Created {
		r.cleanup = verify.NewCleanup(retention)
		o.Hooks.Finished = func(record *kgo.Record, _ time.Duration, err error) {
			if err == nil {
				r.cleanup.Acknowledge(record)
			}
		}
	}
	m, err := load.Run(ctx, o)
	m.Machine = clients
	m.Machine.LoadEnd = machine.Load()
	switch {
	case err != nil:
		return m, err
	case m.Seconds > 0:
		return m, nil
	case r.Plan.Mode == load.Consume && ctx.Err() == nil:
		return m, errors.New("--warm-up: everything was read before the measured time began; choose a shorter one, or produce more")
	default:
		return m, errors.New("ended before the measured time began")
	}
}

// announce prints the topic and the plan.
func (r *run) announce() {
	c := r.target.Cluster
	there := "is there"
	if r.target.Created {
		there = "was created"
	}
	r.note(fmt.Sprintf("topic %s %s: partitions %d, replicas %d, brokers %d", c.Topic, there, c.Partitions, c.Replication, c.Brokers))
	if !r.target.Created && len(r.TopicConfig) > 0 {
		r.note("--topic-config is for a new topic: this one keeps its settings")
	}
	r.note(fmt.Sprintf("%s: %s of warm-up, then %s", r.Plan.Mode, r.Plan.WarmUp, r.Plan.Duration))
}

func (r *run) note(text string) {
	if r.Note != nil {
		r.Note(text)
	}
}

// evaluate builds the result, verifies the records if requested, and evaluates the requirements.
func (r *run) evaluate(ctx context.Context, m load.Outcome) (*result.Result, error) {
	found := &m.Result
	found.Name, found.WarmUp, found.Settings, found.Cluster = r.Name, r.Plan.WarmUp.Seconds(), r.Settings, r.target.Cluster
	if r.Verify && r.VerifyLater != nil {
		r.VerifyLater(func(ctx context.Context) (v result.Verified, err error) {
			if r.target, err = target.Open(ctx, r.Options.Options, target.Spec{Topic: r.Topic}); err != nil { // Run has closed its own
				return v, err
			}
			defer r.target.Close()
			return r.readBack(ctx, m.Ledger)
		})
	} else if r.Verify {
		r.note("reading back what was acknowledged")
		v, err := r.readBack(ctx, m.Ledger)
		if err != nil {
			return found, fmt.Errorf("--verify: %w", err)
		}
		found.Verified = &v
	}
	required, err := requirement.Check(r.Required, found)
	found.Required = required
	if err == nil && found.Sides[0].Records == 0 {
		err = result.ErrNoRecords
	}
	return found, err
}

// readBack compares the acknowledged records with the topic's content.
func (r *run) readBack(ctx context.Context, l *verify.Ledger) (result.Verified, error) {
	after, err := r.ends(ctx)
	if err != nil {
		return result.Verified{}, err
	}
	return verify.ReadBack(ctx, verify.Reading{
		Client: r.clientOpts, Topic: r.Topic, From: r.endsBefore, To: after, Run: r.runID, Bytes: r.Plan.Shape.Size, Cleanup: r.cleanup,
	}, l)
}

// ends returns the partitions' end offsets. With acks=1, acknowledged records may still be above the high watermark, even with one
// replica in releases before 0.7. So it waits until the offsets have not changed for a second.
func (r *run) ends(ctx context.Context) (map[int32]int64, error) {
	ends, err := r.target.Ends(ctx)
	if err != nil || r.Plan.Acks == -1 {
		return ends, err
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		last := ends
		if ends, err = r.target.Ends(ctx); err != nil || maps.Equal(ends, last) {
			return ends, err
		}
	}
}
