package logtest

import (
	"context"
	"log/slog"
	"strings"
)

// OnError returns a logger that calls run for each error, before it passes the record on to next.
func OnError(next *slog.Logger, run func(slog.Record)) *slog.Logger {
	return slog.New(hook{next.Handler(), func(r slog.Record) {
		if r.Level >= slog.LevelError {
			run(r)
		}
	}})
}

// OnMessage returns a logger that calls run for each message with the prefix, before it passes the record on to next. The
// goroutine that logs makes the call, so a test can stop that goroutine at a known step. next must enable the message's level.
func OnMessage(next *slog.Logger, prefix string, run func()) *slog.Logger {
	return slog.New(hook{next.Handler(), func(r slog.Record) {
		if strings.HasPrefix(r.Message, prefix) {
			run()
		}
	}})
}

// hook is a handler that passes each record to a function, and then to the embedded handler.
type hook struct {
	slog.Handler
	observe func(slog.Record)
}

func (h hook) Handle(ctx context.Context, r slog.Record) error {
	h.observe(r)
	return h.Handler.Handle(ctx, r)
}

func (h hook) WithAttrs(attrs []slog.Attr) slog.Handler {
	return hook{h.Handler.WithAttrs(attrs), h.observe}
}

func (h hook) WithGroup(name string) slog.Handler { return hook{h.Handler.WithGroup(name), h.observe} }
