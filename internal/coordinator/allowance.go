package coordinator

import (
	"math"
	"sync/atomic"
)

const (
	// The allowances of a runtime share an allowanceShare-th of one user's Budget, and at least allowanceBytesMin.
	allowanceShare    = 4
	allowanceBytesMin = 32 << 20
	// allowancesUsual is how many a node has at most by default: two for each partition of the offsets topic.
	allowancesUsual = 100
)

// Allowance bounds what a shard keeps although no client needs it, such as a history. That is not counted in the Budget,
// since it must not get anybody refused: the machine drops some of it instead.
//
// An allowance may use what the node's others leave, and an even share in any case. So all together stay below twice
// their limit. The shard's lock guards it. A nil Allowance has no limit.
type Allowance struct {
	all         *atomic.Int64
	allBytesMax int64
	bytes       int64
}

// NewAllowance returns one of the allowances that share a limit. all counts their bytes.
func NewAllowance(all *atomic.Int64, allBytesMax int64) *Allowance {
	return &Allowance{all: all, allBytesMax: allBytesMax}
}

// NewAllowance returns an allowance that lasts as long as the ledger's machine.
func (l *Ledger) NewAllowance() *Allowance {
	if l == nil {
		return nil
	}
	a := NewAllowance(l.allowed, max(l.budget.Stats().UserBytesMax/allowanceShare, allowanceBytesMin))
	l.allowances = append(l.allowances, a)
	return a
}

// Set says how much the machine keeps now.
func (a *Allowance) Set(bytes int) {
	if a != nil {
		a.all.Add(int64(bytes) - a.bytes)
		a.bytes = int64(bytes)
	}
}

// BytesMax returns how much the machine may keep now.
func (a *Allowance) BytesMax() int {
	if a == nil {
		return math.MaxInt
	}
	others := a.all.Load() - a.bytes
	return int(max(a.allBytesMax-others, a.allBytesMax/allowancesUsual))
}
