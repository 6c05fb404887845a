package logging

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// The two of Kafka's levels that slog lacks. Nothing is logged at FATAL, so that level silences a logger.
const (
	trace = slog.LevelDebug - 4
	fatal = slog.LevelError + 4
)

// Levels returns Kafka's names for levels.
func Levels() map[string]slog.Level {
	return map[string]slog.Level{"TRACE": trace, "DEBUG": slog.LevelDebug, "INFO": slog.LevelInfo,
		"WARN": slog.LevelWarn, "ERROR": slog.LevelError, "FATAL": fatal}
}

// LevelName returns Kafka's name for a level, or for the next higher one.
func LevelName(level slog.Level) string {
	levels := Levels()
	names := slices.SortedFunc(maps.Keys(levels), func(a, b string) int { return int(levels[a] - levels[b]) })
	for _, name := range names {
		if level <= levels[name] {
			return name
		}
	}
	return "FATAL"
}

// Loggers holds the levels of a node's loggers, which may be changed while it runs (KIP-412). The package that
// writes a line determines its logger. While only the root has a level, filtering a line costs one atomic load.
type Loggers struct {
	least atomic.Int64                          // the lowest level of all loggers
	own   atomic.Pointer[map[string]slog.Level] // levels that were set; the map is immutable
	mu    sync.Mutex                            // held to replace the levels
}

// New returns a handler that passes on the lines that the loggers' levels allow: those at root's
// level and above, until levels are changed.
func New(to slog.Handler, root slog.Level) slog.Handler {
	l := new(Loggers)
	l.set(map[string]slog.Level{Root: root})
	return leveled{to, l}
}

// Of returns the Loggers whose levels apply to a logger, or nil if its handler has none.
func Of(logger *slog.Logger) *Loggers {
	if h, ok := logger.Handler().(leveled); ok {
		return h.loggers
	}
	return nil
}

func (l *Loggers) set(own map[string]slog.Level) {
	l.own.Store(&own)
	l.least.Store(int64(slices.Min(slices.Collect(maps.Values(own)))))
}

// Alter sets the levels of loggers. nil removes a level, so that the parent logger's applies.
func (l *Loggers) Alter(levels map[string]*slog.Level) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := maps.Clone(*l.own.Load())
	for name, level := range levels {
		if level == nil {
			delete(own, name)
		} else {
			own[name] = *level
		}
	}
	l.set(own)
}

// Level returns a logger's effective level: its own, or else that of its nearest ancestor that has one.
func (l *Loggers) Level(name string) slog.Level {
	own := *l.own.Load()
	for {
		if level, ok := own[name]; ok {
			return level
		}
		parent, _, ok := strings.CutLast(name, ".")
		if !ok {
			return own[Root]
		}
		name = parent
	}
}

// leveled is a handler that applies the levels of loggers.
type leveled struct {
	slog.Handler
	loggers *Loggers
}

// Enabled implements slog.Handler.
func (h leveled) Enabled(_ context.Context, level slog.Level) bool {
	return int64(level) >= h.loggers.least.Load()
}

// Handle implements slog.Handler.
func (h leveled) Handle(ctx context.Context, r slog.Record) error {
	if len(*h.loggers.own.Load()) > 1 && r.Level < h.loggers.Level(loggerAt(r.PC)) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h leveled) WithAttrs(attrs []slog.Attr) slog.Handler {
	return leveled{h.Handler.WithAttrs(attrs), h.loggers}
}

// WithGroup implements slog.Handler.
func (h leveled) WithGroup(name string) slog.Handler {
	return leveled{h.Handler.WithGroup(name), h.loggers}
}
