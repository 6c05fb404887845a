package server

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// responseBudgetDivisor sets the budget for large responses, as a fraction of the memory for requests.
	responseBudgetDivisor = 2
	// responseCheckInterval is how often a client's progress in reading a large response is checked. If it reads less
	// than responseBytesPerSecondMin while others wait for memory, its connection is closed.
	responseCheckInterval     = 3 * time.Second
	responseBytesPerSecondMin = 256 << 10
)

var errResponseNotRead = errors.New("the client does not read its response, and others wait for the memory")

// stalledResponses are the large responses that their clients read too slowly. A response counts against its budget from before
// it is built until its client has read it.
//
// A client that does not read would block others. A timer finds such clients, and their connections are closed if a
// request waits for memory. Both events check for the other, so their order does not matter.
type stalledResponses struct {
	sync.Mutex
	all map[*largeResponse]struct{}
}

// largeResponse is one response's reservation in the budget for large responses.
type largeResponse struct {
	claim claim
	sent  atomic.Int64 // bytes sent since the last check
	timer *time.Timer  // runs checkProgress; nil before the response is built and after release; guarded by Server.stalled
}

// ReserveResponse reserves n more bytes for the response, and waits until they are available. A Reply calls it before
// it builds a large response. The memory is released when the client has read the response.
func (r *Request) ReserveResponse(ctx context.Context, n int64) error {
	a := r.reservation()
	if a == nil {
		return nil
	}
	if err := r.checkResponseFits(n); err != nil {
		return err
	}
	return a.claim.reserve(ctx, n, -1)
}

// TryReserveResponse is ReserveResponse without waiting. It reports whether the memory was reserved.
func (r *Request) TryReserveResponse(n int64) bool {
	a := r.reservation()
	return a == nil || r.checkResponseFits(n) == nil && a.claim.tryReserve(n)
}

func (r *Request) checkResponseFits(more int64) error {
	return r.conn.server.limits.checkFits("the response", r.large.claim.held+more, responseQuarters)
}

// reservation returns the request's largeResponse, and creates it on first use. It is nil in a Request that a test
// made.
func (r *Request) reservation() *largeResponse {
	if r.large == nil && r.conn != nil {
		r.large = &largeResponse{claim: r.conn.newClaim(largeResponses)}
	}
	return r.large
}

// built releases the memory that the finished response does not need, and starts to check the client's progress.
func (a *largeResponse) built(bytes int64) {
	if spare := a.claim.held - bytes; spare > 0 {
		a.claim.release(spare)
	}
	late := &a.claim.conn.server.stalled
	late.Lock()
	defer late.Unlock()
	a.timer = time.AfterFunc(responseCheckInterval, a.checkProgress)
}

// checkProgress closes the connection of a client that reads its response too slowly, if a request waits for memory.
func (a *largeResponse) checkProgress() {
	s := &a.claim.conn.server.stalled
	s.Lock()
	defer s.Unlock()
	if a.timer == nil {
		return
	}
	a.timer.Reset(responseCheckInterval)
	if a.sent.Swap(0) >= int64(responseCheckInterval/time.Second)*responseBytesPerSecondMin {
		delete(s.all, a)
		return
	}
	s.all[a] = struct{}{}
	if a.claim.budget.usage().waiting > 0 {
		a.disconnect()
	}
}

func (a *largeResponse) disconnect() {
	a.claim.conn.fail(&endError{ClosedSlowReader, errResponseNotRead})
}

// disconnect closes the connections of all slow clients. It is called while a request waits for memory.
func (s *stalledResponses) disconnect(*claim) {
	s.Lock()
	defer s.Unlock()
	for a := range s.all {
		a.disconnect()
	}
}

// release releases the whole reservation: the client has read the response, or there will be none.
func (a *largeResponse) release() {
	s := &a.claim.conn.server.stalled
	s.Lock()
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
	delete(s.all, a)
	s.Unlock()
	a.claim.release(a.claim.held)
}
