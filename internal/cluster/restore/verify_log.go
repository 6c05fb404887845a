package restore

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// probesMax limits the concurrent requests that check whether objects exist.
const probesMax = 32

// verifyPatience is how long a request that fails is repeated.
const verifyPatience = 10 * time.Second

// checker compares objects with their manifests and the metadata. It never lists the store, since a listing may be stale.
type checker struct {
	storeOf func(key string) objstore.Store
	reader  *tier.Bucket
	readAll bool
	probes  chan struct{} // a semaphore
}

func newChecker(route func(string) objstore.Store, readAll bool) checker {
	storeOf := func(key string) objstore.Store { return retrying(route(key), verifyPatience) }
	return checker{storeOf: storeOf, reader: logReader(storeOf), readAll: readAll, probes: make(chan struct{}, probesMax)}
}

// damageOf describes the damage that a read error shows, such as "is missing". It returns "" for nil, and for errors
// that are not about the object, as when the store is down.
func damageOf(err error) string {
	if errors.Is(err, point.ErrCorrupt) {
		return "is damaged"
	}
	return tier.ProblemOf(err)
}

func isDamage(err error) bool { return damageOf(err) != "" }

// probe checks that objects exist in full length, by reading the last byte of each. It returns each object's damage, or
// "" for none.
func (c *checker) probe(ctx context.Context, objects []tier.Object, progress *jobs.Tracker) ([]string, error) {
	damage := make([]string, len(objects))
	group, ctx := errgroup.WithContext(ctx)
	for i, o := range objects {
		c.probes <- struct{}{}
		group.Go(func() error {
			defer func() { <-c.probes }()
			err := c.storeOf(o.Key).Get(ctx, o.Key, max(o.Size-1, 0), make([]byte, 1))
			damage[i] = damageOf(err)
			if damage[i] != "" {
				err = nil
			}
			if !c.readAll {
				progress.Add(1)
			}
			return err
		})
	}
	return damage, group.Wait()
}
