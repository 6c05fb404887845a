//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"
)

// Options describe the cluster, the topic and the history.
type Options struct {
	Bootstrap  []string
	Topic      string
	Partitions int32 // of every topic
	Group      string
	ExtraGroup history.Group // the kind of the non-classic group
	History    *history.Recorder
	Seed       uint64 // of what is written to the operated topics
	Schemas    bool   // the cluster has a schema registry
	// Java and Python are the commands of these languages' clients; their arguments are appended.
	Java, Python []string
	// Logs is the directory for these clients' logs, and for the state of Streams.
	Logs string

	// committed means that the topic has transactions, and is read with read_committed.
	committed bool
}

// CopyGroup is the group of the copy job.
const CopyGroup = "copiers"

// Transactional are the options for one of the topics that have transactions.
func (o Options) Transactional(topic string) Options {
	o.Topic, o.Group, o.committed = topic, CopyGroup, true
	return o
}

// label returns the topic's name in the history.
func (o Options) label() string {
	if o.committed {
		return o.Topic
	}
	return ""
}

const (
	// producers is the number of franz-go producers. There is also one of Java.
	producers = 3
	// readerRestartEvery is how often some consumers start over from the beginning.
	readerRestartEvery = 15 * time.Second
	// requestMax is how long a broker may be silent before a client looks for another.
	requestMax = 4 * time.Second
	// finishMax is how long producers may take for their records in flight after the last fault. programFinishMax exceeds
	// the Java client's delivery.timeout.ms of two minutes.
	finishMax        = 60 * time.Second
	programFinishMax = 3 * time.Minute
)

// client makes a client of franz-go, with what all share.
func (o Options) client(opts ...kgo.Opt) (*kgo.Client, error) {
	shared := []kgo.Opt{
		kgo.SeedBrokers(o.Bootstrap...),
		kgo.DialTimeout(2 * time.Second),
		kgo.RequestTimeoutOverhead(requestMax),
		kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.MetadataMaxAge(5 * time.Second),
	}
	if o.committed {
		// Markers are kept, because they advance the consumer's position.
		shared = append(shared, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	}
	return kgo.NewClient(append(shared, opts...)...)
}

// Load is the set of running clients.
type Load struct {
	o        Options
	programs []*program
	writers  *phase
	others   *phase
}

// phase is a set of goroutines that are stopped together.
type phase struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
	mu      sync.Mutex
	err     error
}

func newPhase(ctx context.Context) (*phase, context.Context) {
	p := &phase{}
	ctx, p.cancel = context.WithCancel(ctx)
	return p, ctx
}

func (p *phase) start(do func() error) {
	p.running.Go(func() {
		err := do()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.err = errors.Join(p.err, err)
	})
}

// end has the goroutines end, and waits for them.
func (p *phase) end() error {
	p.cancel()
	p.running.Wait()
	return p.err
}

// Start starts all clients. They go on until Stop is called.
func Start(ctx context.Context, o Options) (*Load, error) {
	l := &Load{o: o}
	bootstrap, partitions := strings.Join(o.Bootstrap, ","), fmt.Sprint(o.Partitions)
	java, err := start(o, "java", append(slices.Clone(o.Java), bootstrap, o.Topic, partitions,
		o.Group, CopyGroup, string(o.ExtraGroup), o.Logs)...)
	if err != nil {
		return nil, err
	}
	var writing, reading context.Context
	l.writers, writing = newPhase(ctx)
	l.others, reading = newPhase(ctx)
	err = l.startExtraGroup(reading)
	if err == nil && o.Schemas {
		err = l.startSchemas(reading)
	}
	if err != nil {
		return nil, errors.Join(err, java.stop(), l.writers.end(), l.others.end())
	}
	librdkafka, err := start(o, "librdkafka", append(slices.Clone(o.Python), bootstrap, partitions, CopyGroup)...)
	if err != nil {
		return nil, errors.Join(err, java.stop(), l.writers.end(), l.others.end())
	}
	l.programs = []*program{java, librdkafka}
	for n := range producers {
		p := newProducer(o, n+1)
		l.writers.start(func() error { return p.run(writing) })
	}
	l.writers.start(func() error { return newPutter(o, "plain", false).run(writing) })
	l.writers.start(func() error { return newPutter(o, "transactional", true).run(writing) })
	l.others.start(func() error { return newReader(o, "reader-1", 0).run(reading) })
	l.others.start(func() error { return newReader(o, "reader-2", readerRestartEvery).run(reading) })
	l.others.start(func() error { return newMember(o, "member-go").run(reading) })
	source, target := o.Transactional(history.Source), o.Transactional(history.Target)
	l.others.start(func() error { return newReader(source, "reader-source", readerRestartEvery).run(reading) })
	l.others.start(func() error { return newReader(target, "reader-target", 0).run(reading) })
	for _, of := range []Options{o, target} {
		l.others.start(func() error { return readRotating(reading, of) })
	}
	for _, of := range []Options{o, source} {
		l.others.start(func() error { return observe(reading, of) })
	}
	l.others.start(func() error { return skim(reading, o) })
	return l, nil
}

// Stop lets the producers finish their records in flight, waits for the groups, and then stops all clients. Operations that
// do not finish in time are recorded as pending.
func (l *Load) Stop(ctx context.Context) error {
	err := l.writers.end()
	for _, p := range l.programs {
		err = errors.Join(err, p.finish(l.o.History))
	}
	if err == nil {
		err = awaitGroups(ctx, l.o)
	}
	for _, p := range l.programs {
		err = errors.Join(err, p.stop())
	}
	return errors.Join(err, l.others.end())
}
