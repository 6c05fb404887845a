package quota

import "math"

// Claim is the one rule by which users share a resource: a request is admitted if as much stays free as its claim. That is what the
// user then holds, of which the part that is unrelated to the request counts only a third.
//
// So in a pool of twice a limit, a user gets the limit for one purpose, and half as much again for all: one careless application does
// not stop the user's others. Whoever arrives later finds room, and no user has to be known in advance.
func Claim(held, unrelated int64) int64 { return held - 2*min(unrelated, held)/3 }

// All is the unrelated part for a request that competes with nothing that its user holds.
const All = math.MaxInt64

// Pool divides a resource that clients keep, such as memory or sessions, among users, by the rule of Claim. It has no lock.
type Pool[User comparable] struct {
	limit, total int64
	// excess is the part of total by which users exceed what they can be admitted, as when a node has taken over their groups. It takes
	// no room from the others.
	excess int64
	held   map[User]int64
}

// NewPool returns an empty pool, of which a single user can hold limit.
func NewPool[User comparable](limit int64) *Pool[User] {
	const limitMax = 1 << 60 // so that nothing overflows
	return &Pool[User]{limit: min(limit, limitMax), held: make(map[User]int64)}
}

// Admits reports whether a user may take more. See Claim for unrelated.
func (p *Pool[User]) Admits(u User, more, unrelated int64) bool {
	return Claim(p.held[u]+more, unrelated) <= 2*p.limit-p.total+p.excess-more
}

// Add counts what a user takes, whether or not it is admitted. A negative amount is given back.
func (p *Pool[User]) Add(u User, amount int64) {
	most := p.limit + p.limit/2
	p.excess += max(p.held[u]+amount, most) - max(p.held[u], most)
	p.total += amount
	p.held[u] += amount
	if p.held[u] == 0 {
		delete(p.held, u)
	}
}

// Held returns what a user holds, and what all users hold.
func (p *Pool[User]) Held(u User) (own, total int64) { return p.held[u], p.total }
