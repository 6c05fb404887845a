package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/lmittmann/tint"

	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/logging"
	"github.com/chronik/chronik/internal/platform/printable"
)

// newLogger returns a logger that writes text to a terminal and JSON elsewhere, unless log.format chooses. It filters by
// l.Level until levels are changed at run time. Both formats escape control characters, because clients choose names
// that are logged.
func newLogger(w io.Writer, l config.Logging) *slog.Logger {
	terminal := isTerminal(w)
	if l.Format == config.LogJSON || l.Format == config.LogAuto && !terminal {
		return slog.New(logging.New(slog.NewJSONHandler(filter{w, printable.JSON}, &slog.HandlerOptions{ReplaceAttr: readable}), l.Level))
	}
	return slog.New(logging.New(textHandler(w, terminal && !l.NoColor), l.Level))
}

// newLogQueue returns the queue through which a node logs to w, so that it goes on if nobody reads its log.
func newLogQueue(w io.Writer, l config.Logging) (queue *logging.Queue) {
	l.Level = slog.LevelWarn // a gap is reported whatever log.level says
	queue = logging.NewQueue(w, func(lines int) {
		newLogger(queue, l).Warn("Log lines were dropped, because standard error was not read fast enough", "lines", lines)
	})
	return queue
}

func textHandler(w io.Writer, colors bool) slog.Handler {
	return tint.NewTextHandler(w, &tint.Options{
		TimeFormat: time.DateTime + ".000", NoColor: !colors, ReplaceAttr: escapedForTint,
	})
}

// readable formats durations and fmt.Stringers as strings. JSON would otherwise show a duration in nanoseconds, and a
// state as its number.
func readable(_ []string, a slog.Attr) slog.Attr {
	switch v := a.Value.Any().(type) {
	case time.Duration:
		a.Value = slog.StringValue(v.String())
	case error, time.Time, slog.Level: // the handlers format these themselves
	case fmt.Stringer:
		a.Value = slog.StringValue(v.String())
	}
	return a
}

// escapedForTint is readable, plus escaping for tint. On a terminal tint writes an escape character unchanged and turns
// the text \x1b into one; elsewhere it drops what follows it. It quotes only byte slices safely, so such text is passed
// as bytes.
func escapedForTint(groups []string, a slog.Attr) slog.Attr {
	a = readable(groups, a)
	var text string
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		if _, ok := a.Value.Any().(slog.Level); ok {
			return a
		}
		text = fmt.Sprintf("%+v", a.Value.Any())
	default:
		return a
	}
	switch as := printable.Text(text); {
	case as == text && !strings.Contains(text, `\x1b`):
	case len(groups) == 0 && a.Key == slog.MessageKey: // tint does not quote the message
		a.Value = slog.StringValue(as)
	default:
		a.Value = slog.AnyValue([]byte(text))
	}
	return a
}

// isTerminal treats every character device as a terminal: colours in /dev/null do no harm.
func isTerminal(w io.Writer) bool {
	if queue, ok := w.(*logging.Queue); ok {
		w = queue.Unwrap()
	}
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
