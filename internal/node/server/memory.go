package server

import (
	"context"
	"fmt"
	"math"
	"time"
)

// use is what the memory of a budget is for.
type use uint8

const (
	// smallFrames has those of at most firstBufferBytesMax. They carry no records (heartbeats, joins, metadata), and never
	// wait for the memory that producers fill.
	smallFrames use = iota
	largeFrames     // all others, and decoded requests
	smallLogins     // frames of clients that have not authenticated
	largeLogins
	largeResponses
	fetchedRecords
	batchWork // what reading into a batch takes, such as a codec's window
	usesEnd
)

// newBudgets divides the memory. shared says that clients can log in.
func (s *Server) newBudgets(shared bool) {
	all := s.limits.RequestMemoryBytesMax
	for u, limit := range [usesEnd]int64{
		smallFrames: all / 8, largeFrames: all - all/8,
		// loginFramesMax bounds the small frames of a connection. With a common limit, clients that
		// stall could keep all others from authenticating.
		smallLogins: math.MaxInt64, largeLogins: all / 8,
		largeResponses: all / responseBudgetDivisor, fetchedRecords: all, batchWork: all / 2,
	} {
		b := &s.budgets[u]
		b.limit, b.shared = max(limit, 1), shared && use(u) != smallLogins && use(u) != largeLogins
	}
	s.budgets[largeResponses].onWait = s.stalled.disconnect
	s.budgets[fetchedRecords].onWait = s.disconnectStalledConsumers
}

// newClaim returns an empty claim of the connection's user.
func (c *conn) newClaim(u use) claim {
	return claim{budget: &c.server.budgets[u], account: &c.user.Load().accounts[u], conn: c}
}

// claimFor returns an empty claim for a frame of the given size.
func (c *conn) claimFor(frameBytes int) claim {
	switch {
	case c.state == stateAuthenticating && frameBytes <= smallLoginBytesMax:
		return c.newClaim(smallLogins)
	case c.state == stateAuthenticating:
		return c.newClaim(largeLogins)
	case frameBytes <= firstBufferBytesMax:
		return c.newClaim(smallFrames)
	}
	return c.newClaim(largeFrames)
}

// How many quarters of Limits.MemoryBytes one request may take. The size of a response is mostly a generous estimate.
const decodedQuarters, responseQuarters = 1, 2

// checkFits returns an error that closes the connection, if n bytes are more than so many quarters of all memory. The memory
// for requests is such a quarter by default, and counts as one if it is set higher.
func (l *Limits) checkFits(what string, n, quarters int64) error {
	quarter := max(l.MemoryBytes/4, l.RequestMemoryBytesMax)
	if l.MemoryBytes <= 0 || n/quarters <= quarter {
		return nil
	}
	return &endError{ClosedTooLarge, fmt.Errorf("%s would take %d MiB, and this node has %d MiB for one: ask for less at a time, "+
		"or raise queued.max.request.bytes", what, n>>20, quarters*quarter>>20)}
}

// What a decoded request may take without being counted: any one, and one that is alone on its connection.
const (
	uncountedDecodedBytes      = 2 << 10
	uncountedAloneDecodedBytes = 32 << 10
)

// ReserveDecoded reserves the memory that the request takes once it is decoded, and waits until that is available. It stays
// reserved until the response is written, unless that is small. Only Start may call it, once, and must return its error.
func (r *Request) ReserveDecoded(n int) error {
	c := r.conn
	if n <= uncountedDecodedBytes || c == nil || n <= uncountedAloneDecodedBytes && c.unanswered.Load() == 0 {
		return nil
	}
	if err := c.server.limits.checkFits("the decoded request", int64(n), decodedQuarters); err != nil {
		return err
	}
	// A second claim in the same budget could wait for the first.
	f := c.starting
	f.decoded = &f.claim
	if f.claim.budget == &c.server.budgets[smallFrames] {
		f.second = c.newClaim(largeFrames)
		f.decoded = &f.second
	}
	if end := c.awaitMemory(f.decoded, n); end != nil {
		return end
	}
	return nil
}

// Reservation is memory that a handler holds for a request, within its user's share. It must not be copied while it holds
// any. That of a Request without a connection, as tests make them, has no budget and only counts.
type Reservation struct{ claim claim }

// RecordMemory returns an empty reservation for the records of a response. OnWritten has to release it.
func (r *Request) RecordMemory() Reservation { return r.newReservation(fetchedRecords) }

// WorkMemory returns an empty reservation for reading into a batch.
func (r *Request) WorkMemory() Reservation { return r.newReservation(batchWork) }

func (r *Request) newReservation(u use) Reservation {
	if r.conn == nil {
		return Reservation{}
	}
	return Reservation{r.conn.newClaim(u)}
}

// Reserve adds n bytes, and waits until they are available.
func (m *Reservation) Reserve(ctx context.Context, n int64) error {
	if m.countsOnly(n) {
		return nil
	}
	return m.claim.reserve(ctx, n, -1)
}

// TryReserve adds n bytes if they are within the user's share, and reports whether they are.
func (m *Reservation) TryReserve(n int64) bool { return m.countsOnly(n) || m.claim.tryReserve(n) }

// Release gives back n bytes.
func (m *Reservation) Release(n int64) {
	if !m.countsOnly(-n) {
		m.claim.release(n)
	}
}

// countsOnly counts n bytes if the reservation has no budget, and reports whether that is so.
func (m *Reservation) countsOnly(n int64) bool {
	if m.claim.budget == nil {
		m.claim.held += n
	}
	return m.claim.budget == nil
}

// Held returns what is reserved.
func (m *Reservation) Held() int64 { return m.claim.held }

// Room returns how much the user may still take. It takes no lock.
func (m *Reservation) Room() int64 {
	if m.claim.budget == nil {
		return math.MaxInt64
	}
	return m.claim.budget.room(m.claim.account.held.Load())
}

// disconnectStalledConsumers closes those connections of a waiting user that do not read their records. Other users have
// shares of their own.
func (s *Server) disconnectStalledConsumers(waiter *claim) {
	u, now := waiter.conn.user.Load(), time.Now().UnixNano()
	last := u.stallsChecked.Load()
	if now-last < int64(waitCheckInterval) || !u.stallsChecked.CompareAndSwap(last, now) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		if since := c.sendingRecords.Load(); since != 0 && now-since >= int64(responseCheckInterval) && c.user.Load() == u {
			c.fail(&endError{ClosedSlowReader, errResponseNotRead})
		}
	}
}
