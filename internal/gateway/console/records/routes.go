// Package records serves the console's pages for messages: paging through a topic, its live tail, search, one record,
// export, and producing a record. It decodes and encodes by schemas.
//
// Between requests it keeps only who is throttled, and its producer ids: a cursor tells the next request where to resume. All
// streams share one scan.Budget. Goroutines end with the request that started them.
package records

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/client/producer"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

const (
	// readsMax bounds the pages and records that are read at once. Each may hold a decompressed batch.
	readsMax, readsPerUserMax = 4, 2
	// tailsMax is below the console's limit of streams. Tails do not end by themselves, and so must leave room for searches.
	tailsMax, tailsPerUserMax = 8, 3
	// exportsMax bounds the streams that may hold a batch of exportBatchBytesMax.
	exportsMax, exportsPerUserMax = 2, 1
	// readWaitMax is how long a read or an export waits for a slot. tailWaitMax lets a tail follow one that has just been stopped.
	readWaitMax, tailWaitMax = 15 * time.Second, 2 * time.Second
)

// The first hurriedBytes of a page or a record are read without a rate limit.
const hurriedBytes = 32 << 20

// service is what all requests share.
type service struct {
	budget     scan.Budget // of streams
	pageBudget scan.Budget // separate, so that a slow search does not delay pages

	reads, tails, exports, parses *endpoint.Slots
	throttles                     throttles
	producers                     *producer.Pool
}

// Routes returns the package's API routes.
func Routes() []endpoint.Route {
	s := &service{
		reads: endpoint.NewSlots(readsMax, readsPerUserMax), tails: endpoint.NewSlots(tailsMax, tailsPerUserMax),
		exports: endpoint.NewSlots(exportsMax, exportsPerUserMax), parses: endpoint.NewSlots(parsesMax, parsesPerUserMax),
		producers: producer.NewPool(producedPartitionsMax),
	}
	reads := []endpoint.Route{
		endpoint.Get("records", limited(s, readPage)),
		endpoint.Get("record", limited(s, lookUp)),
		endpoint.Get("records/fields", limited(s, listFields)),
		endpoint.Stream("records/search", s.search),
		endpoint.Stream("records/tail", s.tail),
		endpoint.Stream("records/export", s.export),
	}
	for _, read := range reads { // the body has the user's own schemas
		reads = append(reads, read.WithBody())
	}
	return append(reads, endpoint.Ask("records/types", s.types), endpoint.Post("records/produce", s.produce))
}

// limited wraps a read: it opens the request's source, and waits for one of the readsMax slots.
func limited[T any](s *service, read func(context.Context, *source) (T, error)) func(context.Context, endpoint.Call) (T, error) {
	return func(ctx context.Context, c endpoint.Call) (none T, err error) {
		from, err := s.openDecoding(ctx, c)
		if err != nil {
			return none, err
		}
		free := s.reads.Take(ctx, c.User(), readWaitMax)
		if free == nil {
			return none, endpoint.Unavailable("The console is busy reading other records. Try again.")
		}
		defer free()
		from.Share(&s.pageBudget)
		from.Hurry(hurriedBytes)
		return read(ctx, from)
	}
}
