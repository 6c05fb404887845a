// Package logtest captures and observes the log output of the code under test. It imports nothing of chronik, so that the
// tests of any package can use it.
package logtest

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// Buffer is an io.Writer that keeps each write as one entry. A slog handler writes one entry for each record. The zero value
// is empty, and a Buffer is safe for concurrent use.
type Buffer struct {
	mu      sync.Mutex
	entries []string
}

// Logger returns a logger that writes records of the given level and above to the buffer, as text.
func (b *Buffer) Logger(level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: level}))
}

// Write adds an entry.
func (b *Buffer) Write(entry []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entries = append(b.entries, string(entry))
	return len(entry), nil
}

// Entries returns a copy of the entries.
func (b *Buffer) Entries() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.entries)
}

// Take returns the entries, and empties the buffer.
func (b *Buffer) Take() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	entries := b.entries
	b.entries = nil
	return entries
}

// String returns all entries, concatenated.
func (b *Buffer) String() string { return strings.Join(b.Entries(), "") }

// Count returns how often text occurs in the buffer.
func (b *Buffer) Count(text string) int { return strings.Count(b.String(), text) }

// Has reports whether a single entry contains all the texts.
func (b *Buffer) Has(texts ...string) bool {
	for _, entry := range b.Entries() {
		missing := func(text string) bool { return !strings.Contains(entry, text) }
		if !slices.ContainsFunc(texts, missing) {
			return true
		}
	}
	return false
}
