package tiering

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
)

const (
	// readBackBytesMax limits one step of ReadBack, and so the progress that an error undoes.
	readBackBytesMax = 256 << 20
	// checkPatience is tier.Check.Patience for all checks of the copier.
	checkPatience = time.Second
	// requestBytes is the least that an object counts against a budget of bytes, which so limits the requests too.
	requestBytes = 256 << 10
	// rootReadInterval is how often ReadBack downloads a root that this leader has written and remembers. A root has no
	// records and can be rebuilt, so it is not worth a request at every commit.
	rootReadInterval = time.Minute
)

// ReadBack downloads and verifies the copy of a partition's records from the local start up to the offset to. It returns
// the offset up to which the copy is intact, also with an error; only records below it may leave the disks. That is less
// than to without an error if reading takes longer than readBackWindow. Damage starts a repair.
func (c *Copier) ReadBack(ctx context.Context, p *partition.Partition, to model.Offset) (model.Offset, error) {
	state := p.State()
	to = min(to, state.Remote.End)
	from := min(to, max(state.Start, state.Remote.LocalStart))
	for began := time.Now(); ; {
		var err error
		if from, err = c.readBackStep(ctx, p, from, to); err != nil || from >= to || time.Since(began) >= readBackWindow {
			return from, err
		}
	}
}

func (c *Copier) readBackStep(ctx context.Context, p *partition.Partition, from, to model.Offset) (model.Offset, error) {
	state, l := p.State(), c.leadershipOf(p)
	if state.Remote.End < to {
		return from, errObsolete
	}
	check := tier.Check{From: from, To: to, Deep: true, Patience: checkPatience, Skip: skipAfter(new(int64(readBackBytesMax)), &to)}
	if l != nil {
		read := l.rootRead.Load()
		check.TrustOwnRoot = read != nil && time.Since(*read) < rootReadInterval
	}
	damage, err := c.options.Bucket.Check(ctx, state.Remote, check)
	switch {
	case err != nil:
		return from, fmt.Errorf("read the copy of %s back: %w", p.Name(), err)
	case len(damage) > 0:
		c.suspect(p, RangesOf(damage...)...)
		return min(to, damage[0].Start), fmt.Errorf("the records of %s stay on disk until their copy is repaired: %s", p.Name(), damage[0])
	case l != nil && !check.TrustOwnRoot:
		l.rootRead.Store(new(time.Now()))
	}
	return to, nil
}

// skipAfter returns a tier.Check.Skip that takes objects until they have used up a budget of bytes. It lowers end to the
// start of the first object that it skips.
func skipAfter(budget *int64, end *model.Offset) func(tier.Object) bool {
	return func(o tier.Object) bool {
		if *budget <= 0 {
			*end = min(*end, o.Start)
			return true
		}
		*budget -= max(o.Size, requestBytes)
		return false
	}
}
