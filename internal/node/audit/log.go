package audit

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// batchDelay is the pause after a write that was not full. It leaves the disk's fsyncs to the producers.
	batchDelay = 50 * time.Millisecond
	// retryBackoffMin and retryBackoffMax bound the pause before a write is retried.
	retryBackoffMin = 10 * time.Millisecond
	retryBackoffMax = time.Second
	// logFailureAfter is how long writes fail before that is logged. A leader election takes less.
	logFailureAfter = 5 * time.Second
	// flushMax bounds how long a stop waits for the sink.
	flushMax = 2 * time.Second
)

// Sink stores lines. One goroutine calls it.
type Sink interface {
	// Write returns nil once the lines, which have no line ends, are durable. After an error some
	// of them may be there.
	Write(ctx context.Context, lines [][]byte) error
}

// Options is what a Log needs.
type Options struct {
	Node   model.NodeID
	Kinds  []Kind
	Sink   Sink
	Logger *slog.Logger
}

// Stats count the events since the start.
type Stats struct{ Written, Dropped int64 }

// Log is a node's audit log. A nil Log records nothing.
type Log struct {
	options Options
	wake    chan struct{} // capacity 1

	mu struct {
		sync.Mutex
		queue
	}
}

// New returns a log. Events wait until it runs.
func New(o Options) *Log { return &Log{options: o, wake: make(chan struct{}, 1)} }

// Wants reports whether events of a kind are logged. A caller need not build the others.
func (l *Log) Wants(k Kind) bool { return l != nil && slices.Contains(l.options.Kinds, k) }

// Record queues an event. It does not wait for the sink, and retains none of the event's memory.
func (l *Log) Record(e Event) {
	if !l.Wants(e.Kind) {
		return
	}
	l.mu.Lock()
	l.mu.add(&e, time.Now())
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Stats returns the counts.
func (l *Log) Stats() Stats {
	if l == nil {
		return Stats{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.stats
}

// Run writes events until ctx ends, and then those that still wait. It returns nil: a sink that
// fails does not stop the node.
func (l *Log) Run(ctx context.Context) error {
	// A write continues after ctx ends, because one that is cancelled and retried would appear twice.
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushMax, cancel) })()
	for {
		stopping := ctx.Err() != nil // before the queue is read, or the last events could be missed
		batch := l.next()
		switch {
		case len(batch) > 0:
			if !l.write(writing, batch) {
				l.abandon()
				return nil
			}
			if full := l.markWritten(batch); !full {
				_ = retry.Sleep(ctx, batchDelay)
			}
		case stopping:
			return nil
		default:
			select {
			case <-l.wake:
			case <-ctx.Done():
			}
		}
	}
}

func (l *Log) next() []entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.next(time.Now())
}

// markWritten removes a written batch from the queue, and reports whether the batch was full.
func (l *Log) markWritten(batch []entry) (full bool) {
	bytes := 0
	for i := range batch {
		bytes += batch[i].bytes()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.stats.Written += l.mu.remove(len(batch))
	return bytes >= batchBytes
}

// write retries until the sink has stored a batch. It returns false if ctx ends first.
func (l *Log) write(ctx context.Context, batch []entry) bool {
	lines := make([][]byte, len(batch))
	for i := range batch {
		lines[i] = batch[i].line(l.options.Node)
	}
	began, logged := time.Now(), false
	for backoff := retryBackoffMin; ctx.Err() == nil; backoff = min(2*backoff, retryBackoffMax) {
		err := l.options.Sink.Write(ctx, lines)
		if err == nil {
			if logged {
				l.options.Logger.Info("The audit log is written again", "after", time.Since(began).Round(time.Second))
			}
			return true
		}
		if !logged && time.Since(began) >= logFailureAfter {
			logged = true
			l.logFailure(err)
		}
		_ = retry.Sleep(ctx, backoff)
	}
	return false
}

func (l *Log) logFailure(err error) {
	l.options.Logger.Error("The audit log cannot be written: events wait in memory, and are dropped when there are too many", "error", err)
}

// abandon drops the events that still wait when the node stops. The last node of a cluster has no topic to write to, so
// administrative changes go to the node's own log.
func (l *Log) abandon() {
	l.mu.Lock()
	left := l.mu.entries
	events := l.mu.remove(len(left))
	l.mu.stats.Dropped += events
	dropped := l.mu.stats.Dropped
	l.mu.Unlock()
	l.options.Logger.Warn("Stopping with events that could not be written to the audit log", "events", events, "dropped_since_start",
		dropped)
	for _, e := range left {
		if e.class == (class{kind: Administration}) {
			l.options.Logger.Warn("Not in the audit log", "event", string(e.line(l.options.Node)))
		}
	}
}
