package point

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/platform/objstore"
)

// Check downloads a tail object and verifies it.
func (t *Tail) Check(ctx context.Context, store objstore.Store) error {
	if _, err := t.Read(ctx, store); err != nil {
		return fmt.Errorf("read %s: %w", t.Key, err)
	}
	return nil
}

// DropTail removes a tail object from the point, with the whole tail of each partition that may have a piece in it.
func (p *Point) DropTail(t *Tail) {
	for _, partitions := range p.Partitions {
		for n := range partitions {
			if slices.ContainsFunc(partitions[n].Runs, func(r Run) bool { return r.includes(t) }) {
				partitions[n].Runs = nil
			}
		}
	}
	p.Tails = p.TailsOf(nil)
}
