package load

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/measure"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/verify"
)

// Options are a valid plan and the topic to run it on.
type Options struct {
	Plan   Plan
	Client []kgo.Opt // the options to connect to the cluster
	Topic  string    // must exist and have all its leaders
	Run    uint64    // random; stamped on every record
	// Starts and Ends are where the topic's partitions start and end before the run.
	Starts, Ends map[int32]int64
	// Program, if not empty, is the command line of a program whose producers replace franz-go's (program.go).
	Program []string
	// Producer, if not nil, is the client of all senders. Its own options apply instead of the plan's, and its default
	// topic instead of Topic. Client is then used only by consumers, and may name another cluster. Run closes Producer
	// only if the context ends, because nothing else fails the records in flight.
	Producer *kgo.Client
	Hooks    Hooks
	// Began, if not nil, is called when the warm-up begins. It must not block.
	Began func()
	// Closing Early ends the measured time. Records in flight are still awaited, unless the context ends. It may be nil.
	Early <-chan struct{}
	// Second, if not nil, is called by one goroutine shortly after each second, with its number from 0, and a point for each side.
	Second func(number int, sides []string, points []result.Point)
}

// Outcome is what has been measured.
type Outcome struct {
	result.Result                // has Started, Sides, Batching, and Seconds, which is 0 if the run ended during the warm-up
	Ledger        *verify.Ledger // what was acknowledged, the warm-up included
}

// run is the state of a running load.
type run struct {
	Options
	*timekeeper
	names      []string
	collectors []*measure.Collector
	clients    []*kgo.Client
	program    *program // nil without Options.Program
	ledger     *verify.Ledger
	senders    []interface{ run(context.Context) }
	consumers  []*consumer
	schedule   *schedule
	batches    batchCounter
	closing    sync.Once
}

// Run runs a plan. Cancelling ctx ends it at once, and returns what was measured so far. An error means that nothing was
// measured.
func Run(ctx context.Context, o Options) (Outcome, error) {
	r := &run{Options: o, timekeeper: newTimekeeper(&o.Plan)}
	defer r.close()
	if err := r.openConsumers(); err != nil {
		return Outcome{}, err
	}
	if err := r.openSenders(ctx); err != nil {
		return Outcome{}, err
	}
	defer context.AfterFunc(ctx, r.close)()
	if o.Producer != nil {
		defer context.AfterFunc(ctx, o.Producer.Close)()
	}
	r.began = time.Now() // now that clients and records have been allocated

	if o.Began != nil {
		o.Began()
	}
	var keeping sync.WaitGroup
	keeping.Go(func() { r.awaitEnd(ctx, o.Early) })
	keeping.Go(func() { r.reportSeconds(ctx) })
	r.work(ctx)
	keeping.Wait() // a sender may finish early, and the window still runs out
	if r.program != nil && ctx.Err() == nil {
		if err := r.program.failure(); err != nil {
			return Outcome{}, err
		}
	}

	out := Outcome{Ledger: r.ledger}
	out.Started, out.Seconds, out.Batching = r.began.Add(r.window.Start()), r.window.Length().Seconds(), r.batches.total()
	for i, c := range r.collectors {
		out.Sides = append(out.Sides, c.Side(r.names[i]))
	}
	return out, nil
}

// work runs the senders and consumers, and waits for them.
func (r *run) work(ctx context.Context) {
	readable, stopReading := context.WithCancel(ctx)
	defer stopReading()
	var writing, reading sync.WaitGroup
	for _, c := range r.consumers {
		reading.Go(func() { c.read(readable) })
	}
	for _, w := range r.senders {
		writing.Go(func() { w.run(ctx) })
	}
	switch r.Plan.Mode {
	case Consume, CatchUp:
		r.resumeAfterWarmUp()
		read := make(chan struct{})
		go func() {
			reading.Wait()
			close(read)
		}()
		select {
		case <-read:
			r.finish()
		case <-r.ended:
			stopReading()
		}
	case Mixed:
		<-r.ended
		stopReading()
	case EndToEnd:
		writing.Wait()
		r.awaitConsumers(ctx)
		stopReading()
	case Produce:
	}
	reading.Wait()
	writing.Wait()
	if r.Plan.Records > 0 {
		r.finish()
	}
	if r.schedule != nil {
		r.collectors[0].Errors("due and not sent: all who send were waiting", r.schedule.unsent.Load())
	}
}

// resumeAfterWarmUp lets the paused consumers of CatchUp begin with the measured time.
func (r *run) resumeAfterWarmUp() {
	if r.Plan.Mode != CatchUp {
		return
	}
	select {
	case <-time.After(r.window.Start() - r.now()):
	case <-r.ended:
	}
	for _, c := range r.consumers {
		c.client.ResumeFetchTopics(r.Topic)
	}
}

// arrivalTimeout is how long consumers may make no progress before the outstanding records count as errors.
const arrivalTimeout = 10 * time.Second

// awaitConsumers waits until each consumer has all acknowledged records, and counts those that do not arrive as errors.
func (r *run) awaitConsumers(ctx context.Context) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	last, since := int64(-1), time.Now()
	for {
		read := int64(0)
		for _, c := range r.consumers {
			read += c.own.Load()
		}
		left := r.ledger.Acknowledged()*int64(len(r.consumers)) - read
		if read != last {
			last, since = read, time.Now()
		}
		if left <= 0 || time.Since(since) > cmp.Or(r.Plan.ArrivalTimeout, arrivalTimeout) || ctx.Err() != nil {
			r.collectors[1].Errors("acknowledged and not read", left)
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// reportSeconds calls Second shortly after each second, and ends the run at Plan.Bytes.
func (r *run) reportSeconds(ctx context.Context) {
	if r.Second == nil && r.Plan.Bytes == 0 {
		return
	}
	var bytes int64
	const soon = 50 * time.Millisecond // waits for samples from the very end of the second
	timer := newTimer()
	for n := 0; ; n++ {
		over := r.window.Start() + time.Duration(n+1)*time.Second
		timer.Reset(over + soon - r.now())
		select {
		case <-timer.C:
		case <-r.ended:
			if over > r.window.End() {
				return
			}
		case <-ctx.Done():
			return
		}
		var points []result.Point
		for _, c := range r.collectors {
			points = append(points, c.Second(n))
		}
		if r.Second != nil {
			r.Second(n, r.names, points)
		}
		bytes += points[0].Bytes
		if r.Plan.Bytes > 0 && bytes >= r.Plan.Bytes {
			r.finish()
		}
	}
}

// side adds a side of the traffic.
func (r *run) side(name string) *measure.Collector {
	c := measure.NewCollector(r.window)
	r.names, r.collectors = append(r.names, name), append(r.collectors, c)
	return c
}

// client makes a client that ends with the run.
func (r *run) client(opts ...kgo.Opt) (*kgo.Client, error) {
	c, err := kgo.NewClient(append(append([]kgo.Opt{}, r.Options.Client...), opts...)...)
	if err != nil {
		return nil, fmt.Errorf("make a client: %w", err)
	}
	r.clients = append(r.clients, c)
	return c, nil
}

// close closes all clients, which fails the records in flight. It may be called repeatedly and concurrently.
func (r *run) close() {
	r.closing.Do(func() {
		for _, c := range r.clients {
			c.Close()
		}
		if r.program != nil {
			r.program.close()
		}
	})
}
