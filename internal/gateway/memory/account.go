package memory

import (
	"context"
	"net/http"
	"time"

	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// SmallBytesMax is the size up to which a part is not counted. The number of connections bounds those.
	SmallBytesMax = 64 << 10
	// waitMax is how long a request waits for memory.
	waitMax = 15 * time.Second
)

// Account is the memory of a request, in parts. Any comparable value names a part. It may be used concurrently, but only
// one goroutine at a time may set the same part.
type Account struct {
	budget *Budget
	holder *holder

	// These are guarded by the pool's lock.
	parts map[any]int64
	held  int64 // their sum
}

// Account returns an empty account of a user. The caller must call Release.
func (b *Budget) Account(user string) *Account {
	return &Account{budget: b, holder: &holder{user: user}}
}

// Fork returns an empty account that is released by itself, and otherwise counts as the same request.
func (a *Account) Fork() *Account { return &Account{budget: a.budget, holder: a.holder} }

// Set gives a part a new size, and waits for the memory if necessary. The error is a *rest.Error, or that of ctx.
func (a *Account) Set(ctx context.Context, part any, bytes int) error {
	p, size := a.budget.bytes, int64(bytes)
	if bytes <= SmallBytesMax {
		size = 0
	}
	p.mu.Lock()
	more, held := size-a.parts[part], a.held
	if more < 0 {
		a.addLocked(part, more)
	}
	p.mu.Unlock()
	if more < 0 {
		p.giveBack(a.holder, -more)
	}
	if more <= 0 {
		return nil
	}
	if err := a.take(ctx, held, more); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	a.addLocked(part, more)
	return nil
}

func (a *Account) addLocked(part any, bytes int64) {
	if a.parts == nil {
		a.parts = map[any]int64{}
	}
	a.parts[part] += bytes
	a.held += bytes
	if a.parts[part] == 0 {
		delete(a.parts, part)
	}
}

func (a *Account) take(ctx context.Context, held, more int64) error {
	p := a.budget.bytes
	if most := p.limit / 2 * 3; held+more > most {
		a.budget.refused.Add(1)
		return rest.Errorf(http.StatusRequestEntityTooLarge, "The request needs %d MiB of memory, and this node gives one %d MiB. "+
			"Send or ask for less, use a Kafka client, or have http.max.bytes.per.user raised.", (held+more)>>20+1, most>>20)
	}
	waiting, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	if p.take(waiting, a.holder, more) == nil {
		return nil
	} else if ctx.Err() != nil {
		return ctx.Err()
	}
	a.budget.refused.Add(1)
	return rest.Errorf(http.StatusServiceUnavailable, "Other requests have the memory that this one needs (http.max.bytes.per.user). "+
		"Try again, with fewer at a time.")
}

// Grow is Set for a part that does not shrink.
func (a *Account) Grow(ctx context.Context, part any, bytes int) error {
	p := a.budget.bytes
	p.mu.Lock()
	fits := int64(bytes) <= a.parts[part]
	p.mu.Unlock()
	if fits {
		return nil
	}
	return a.Set(ctx, part, bytes)
}

// Drop gives a part back.
func (a *Account) Drop(part any) { _ = a.Set(context.Background(), part, 0) } // only growing can fail

// Estimate returns what to count for something that may take several times its size. A guess alone gets no request refused.
func (a *Account) Estimate(bytes, times int) int {
	return max(bytes, int(min(int64(bytes)*int64(times), a.budget.bytes.limit)))
}

// Release gives all parts back. The account can be used again.
func (a *Account) Release() {
	p := a.budget.bytes
	p.mu.Lock()
	all := a.held
	a.parts, a.held = nil, 0
	p.mu.Unlock()
	if all > 0 {
		p.giveBack(a.holder, all)
	}
}

// Build calls a function whose result has a size that only it can tell, and makes that the size of a part. If there is no
// room, it drops the result, waits for the room, and calls the function again.
func Build[T any](ctx context.Context, a *Account, part any, build func() (_ T, bytes int)) (none T, _ error) {
	for {
		result, bytes := build()
		if bytes <= SmallBytesMax {
			a.Drop(part)
			return result, nil
		}
		err := a.Set(Now(), part, bytes)
		if err == nil {
			return result, nil
		} else if rest.StatusOf(err) == 0 {
			err = a.Set(ctx, part, bytes)
		}
		if err != nil {
			return none, err
		}
	}
}
