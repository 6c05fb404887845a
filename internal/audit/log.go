package audit

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/model"
)

const (
	// gatherFor is the pause after a write that was not full. The disk's syncs are the producers'.
	gatherFor = 50 * time.Millisecond
	// againMin and againMax are the pauses before a write is repeated.
	againMin = 10 * time.Millisecond
	againMax = time.Second
	// tellAfter is when an operator is told of writes that fail. An election takes less.
	tellAfter = 5 * time.Second
	// flushMax bounds how long a stop waits for the sink.
	flushMax = 2 * time.Second
)

// Sink keeps lines. One goroutine calls it.
type Sink interface {
	// Check says what an operator has to change before anything can be written.
	Check() error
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

// Log is a node's audit log. A nil Log wants and keeps nothing.
type Log struct {
	options Options
	news    chan struct{} // capacity 1

	mu struct {
		sync.Mutex
		queue
	}
}

// New returns a log. Events wait until it runs.
func New(o Options) *Log { return &Log{options: o, news: make(chan struct{}, 1)} }

// Wants reports whether events of a kind are kept. A caller need not make the others.
func (l *Log) Wants(k Kind) bool { return l != nil && slices.Contains(l.options.Kinds, k) }

// Record queues an event. It does not wait for the sink, and keeps nothing of the event's memory.
func (l *Log) Record(e Event) {
	if !l.Wants(e.Kind) {
		return
	}
	l.mu.Lock()
	l.mu.add(&e, time.Now())
	l.mu.Unlock()
	select {
	case l.news <- struct{}{}:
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
	if err := l.options.Sink.Check(); err != nil {
		l.tellFailure(err)
	}
	// A write goes on across the stop: one that is cut short and repeated would be there twice.
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushMax, cancel) })()
	for {
		stopping := ctx.Err() != nil // before the queue is read, or the last events could be missed
		group := l.next()
		switch {
		case len(group) > 0:
			if !l.write(writing, group) {
				l.abandon()
				return nil
			}
			if full := l.written(group); !full {
				pause(ctx, gatherFor)
			}
		case stopping:
			return nil
		default:
			select {
			case <-l.news:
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

// written takes a group out of the queue, and reports whether it was a full one.
func (l *Log) written(group []entry) (full bool) {
	bytes := 0
	for i := range group {
		bytes += group[i].bytes()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.stats.Written += l.mu.remove(len(group))
	return bytes >= groupBytes
}

// write tries until the sink has a group. It returns false if ctx ends first.
func (l *Log) write(ctx context.Context, group []entry) bool {
	lines := make([][]byte, len(group))
	for i := range group {
		lines[i] = group[i].line(l.options.Node)
	}
	began, told := time.Now(), false
	for again := againMin; ctx.Err() == nil; again = min(2*again, againMax) {
		err := l.options.Sink.Write(ctx, lines)
		if err == nil {
			if told {
				l.options.Logger.Info("The audit log is written again", "after", time.Since(began).Round(time.Second))
			}
			return true
		}
		if !told && time.Since(began) >= tellAfter {
			told = true
			l.tellFailure(err)
		}
		pause(ctx, again)
	}
	return false
}

func (l *Log) tellFailure(err error) {
	l.options.Logger.Error("The audit log cannot be written: events wait in memory, and are dropped when there are too many", "error", err)
}

// abandon gives up what still waits at the end. The last node of a cluster has no topic to write
// to, so changes of the cluster go to the node's own log.
func (l *Log) abandon() {
	l.mu.Lock()
	left := l.mu.entries
	events := l.mu.remove(len(left))
	l.mu.stats.Dropped += events
	dropped := l.mu.stats.Dropped
	l.mu.Unlock()
	l.options.Logger.Warn("Stopping with events that the audit log has not taken", "events", events, "dropped_since_start", dropped)
	for _, e := range left {
		if e.class == (class{kind: Administration}) {
			l.options.Logger.Warn("Not in the audit log", "event", string(e.line(l.options.Node)))
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
