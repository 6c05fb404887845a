package restore

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// outageMax is how long a restore repeats a request that fails.
const outageMax = 30 * time.Second

// badReadsMin is the number of reads that must find an object missing or damaged. One may be the network's fault.
const badReadsMin = 3

// openRetrying is Open, for a store that repeats failed requests.
func (s *Service) openRetrying(url string) (objstore.Store, error) {
	store, err := s.Open(url)
	return objstore.Retrying(store, outageMax), err
}

// routeRetrying is route, for stores that repeat failed requests.
func (s *Service) routeRetrying(sources []meta.BucketSource) (func(key string) objstore.Store, error) {
	storeOf, err := s.route(sources)
	return func(key string) objstore.Store { return objstore.Retrying(storeOf(key), outageMax) }, err
}

// confirmDamage repeats a read that finds damage.
func confirmDamage[T any](read func() (T, error)) (result T, err error) {
	for range badReadsMin {
		if result, err = read(); !isDamage(err) {
			break
		}
	}
	return result, err
}

func readPoint(ctx context.Context, store objstore.Store, key string) (*point.Point, error) {
	return confirmDamage(func() (*point.Point, error) { return point.Read(ctx, store, key) })
}

func readTail(ctx context.Context, store objstore.Store, t *point.Tail) ([]point.Piece, error) {
	return confirmDamage(func() ([]point.Piece, error) { return t.Read(ctx, store) })
}
