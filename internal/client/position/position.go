// Package position parses positions in a partition, in the syntax of kcat and rpk, and resolves them to offsets. It
// also has the one rule for times that people type: what is accepted, what may be acted on, and how a time is shown back.
// It starts no goroutines.
package position

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/units"
)

type kind int

const (
	afterStart kind = iota
	beforeEnd
	absolute
	byTime
)

// Position is an absolute, relative or time-based position that applies to any partition. The zero value is the start.
type Position struct {
	kind kind
	n    int64 // offsets, or milliseconds since 1970; never negative
}

// Start is the log start offset.
func Start() Position { return Position{} }

// End is the offset that the next record gets.
func End() Position { return Position{kind: beforeEnd} }

// At is the first record whose time is t or later, or the end if there is none.
func At(t time.Time) Position { return Position{byTime, max(t.UnixMilli(), 0)} }

// Offset returns the offset of a position that was given as one.
func (p Position) Offset() (offset int64, ok bool) { return p.n, p.kind == absolute }

// Time returns the time of a position that was given as one.
func (p Position) Time() (t time.Time, ok bool) { return time.UnixMilli(p.n), p.kind == byTime }

// Parse reads start, end, N (an offset), +N (after the start), -N (before the end) or @TIME.
func Parse(text string, now time.Time) (Position, error) { return parse(text, now, ParseTime) }

// ParsePast is like Parse, but reads a time with ParsePastTime. It is for what deletes or skips records.
func ParsePast(text string, now time.Time) (Position, error) { return parse(text, now, ParsePastTime) }

func parse(text string, now time.Time, parseTime func(string, time.Time) (time.Time, error)) (Position, error) {
	switch text {
	case "start", "beginning", "earliest", "oldest":
		return Start(), nil
	case "end", "latest", "newest":
		return End(), nil
	}
	if before, when, ok := strings.Cut(text, "@"); ok && (before == "" || before == "s") { // kcat writes s@
		t, err := parseTime(when, now)
		return At(t), err
	}
	k, digits := absolute, text
	if rest, ok := strings.CutPrefix(text, "+"); ok {
		k, digits = afterStart, rest
	} else if rest, ok := strings.CutPrefix(text, "-"); ok {
		k, digits = beforeEnd, rest
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		if _, err := ParseTime(text, now); err == nil {
			when := text
			if _, err := units.ParseDuration(digits); err == nil {
				when = "-" + digits // the sign shows that it counts back
			}
			return Position{}, fmt.Errorf("%q is no position; write a time with @, as in @%s", text, when)
		}
		return Position{}, fmt.Errorf("%.60q is no position; write start, end, an offset, +N, -N, @2026-12-18T10:00 or @-1h", text)
	}
	return Position{k, int64(n)}, nil
}

// ParseRange reads FROM, FROM:TO or :TO. Without TO, to is nil.
func ParseRange(text string, now time.Time) (from Position, to *Position, err error) {
	if strings.HasPrefix(text, ":") {
		text = "start" + text
	}
	if from, err = Parse(text, now); err == nil {
		return from, nil, nil
	}
	// Times have colons too, so each colon is tried.
	for i := strings.LastIndexByte(text, ':'); i >= 0; i = strings.LastIndexByte(text[:i], ':') {
		first, firstErr := Parse(text[:i], now)
		second, secondErr := Parse(text[i+1:], now)
		switch {
		case firstErr == nil && strings.HasPrefix(text[i+1:], "@") && secondErr != nil:
			err = secondErr
		case secondErr == nil && strings.HasPrefix(text, "@") && second.kind != absolute && firstErr != nil:
			err = firstErr
		case firstErr != nil || secondErr != nil:
		case first.kind == byTime && second.kind == absolute: // more likely mistyped seconds than an offset
		default:
			return first, &second, nil
		}
	}
	return Position{}, nil, err
}

// Describe says in words how a position was understood.
func (p Position) Describe(now time.Time) string {
	switch {
	case p == Start():
		return "the start"
	case p == End():
		return "the end"
	case p.kind == afterStart:
		return count(p.n, "offset") + " after the start"
	case p.kind == beforeEnd:
		return count(p.n, "offset") + " before the end"
	case p.kind == absolute:
		return fmt.Sprint("offset ", p.n)
	}
	return DescribeTime(time.UnixMilli(p.n), now)
}

// within resolves a position that is not a time to an offset, clamped to [start, end].
func (p Position) within(start, end int64) int64 {
	switch p.kind {
	case afterStart:
		return start + min(p.n, end-start)
	case beforeEnd:
		return max(start, end-p.n)
	default:
		return min(max(p.n, start), end)
	}
}
