package memory

import (
	"context"
	"math"
	"sync/atomic"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// workBytes is about the most that it takes to parse a schema, or to decode or encode one value with it.
	workBytes = 32 << 20
	// schemaTextShare is the limit divided by the text that a cache of parsed schemas may stand for.
	schemaTextShare = 64
)

// Budget is a node's memory for HTTP. It may be used concurrently.
type Budget struct {
	bytes   *pool
	work    Turns
	schemas *serde.Shared
	refused atomic.Int64
}

// NewBudget returns a Budget of which a single user can hold limit bytes.
func NewBudget(limit int64) *Budget {
	b := &Budget{bytes: newPool(min(limit, 1<<50))} // so that nothing overflows
	b.work, b.schemas = NewTurns(b.Count(workBytes)), serde.NewShared(SchemaTextBytes(limit))
	return b
}

// SchemaTextBytes returns how much text each of a node's caches of parsed schemas may stand for, given a Budget's limit.
func SchemaTextBytes(limit int64) int { return int(min(limit/schemaTextShare, serde.CacheWeightMax)) }

// Count returns how many things of a size fit into the limit. It sizes what is limited by number.
func (b *Budget) Count(bytes int) int { return int(min(b.bytes.limit/int64(bytes), math.MaxInt32)) }

// Work calls a function that works with a schema. It must not wait for anything.
func (a *Account) Work(ctx context.Context, work func()) error {
	release, err := a.budget.work.Take(ctx, a.holder.user)
	if err != nil {
		return err
	}
	defer release()
	work()
	return nil
}

// Resolver returns a resolver that parses and decodes as Work, and keeps its schemas in the Budget's cache.
func (a *Account) Resolver(t rest.Transport) *serde.Resolver {
	return a.budget.schemas.Resolver(t, a.Work)
}

// Stats is the state of a Budget.
type Stats struct {
	Bytes, UserBytesMax int64
	Waiting             int
	Refused             int64
}

// Stats returns the state. For a nil Budget it is zero.
func (b *Budget) Stats() Stats {
	if b == nil {
		return Stats{}
	}
	b.bytes.mu.Lock()
	defer b.bytes.mu.Unlock()
	_, total := b.bytes.shares.Held("")
	return Stats{Bytes: total, UserBytesMax: b.bytes.limit, Waiting: len(b.bytes.waiting), Refused: b.refused.Load()}
}
