// Package records is the console's messages: pages of a topic, its live tail, search, one record, and
// producing one.
//
// It keeps nothing between requests: a cursor tells the next request where to go on. All searches
// and tails share one scan.Budget. Goroutines end with the request that started them.
package records

import (
	"context"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/console/endpoint"
)

// readsMax bounds the pages and records that are read at once. Each may hold a decompressed batch.
// Streams have the console's own limit.
const readsMax = 4

// hurriedBytes of a page or a record are read at full speed.
const hurriedBytes = 32 << 20

// service is what all requests share.
type service struct {
	budget     scan.Budget // of searches and tails
	pageBudget scan.Budget // apart, so that a slow search holds no page up
	reads      chan struct{}
}

// Routes are the area's addresses.
func Routes() []endpoint.Route {
	s := &service{reads: make(chan struct{}, readsMax)}
	return []endpoint.Route{
		endpoint.Get("records", inTurn(s, readPage)),
		endpoint.Get("record", inTurn(s, lookUp)),
		endpoint.Stream("records/search", s.search),
		endpoint.Stream("records/tail", s.tail),
		endpoint.Post("records/produce", produce),
	}
}

// inTurn finds the request's source, and reads from it when there is room.
func inTurn[T any](s *service, read func(context.Context, *source) (T, error)) func(context.Context, endpoint.Call) (T, error) {
	return func(ctx context.Context, c endpoint.Call) (none T, err error) {
		from, err := s.open(ctx, c)
		if err != nil {
			return none, err
		}
		select {
		case s.reads <- struct{}{}:
			defer func() { <-s.reads }()
			from.Share(&s.pageBudget)
			from.Hurry(hurriedBytes)
			return read(ctx, from)
		case <-ctx.Done():
			return none, endpoint.Unavailable("The console is busy reading other records. Try again.")
		}
	}
}
