package registry

import (
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/security/quota"
)

// shares divides the state's bytes and its contexts among users, by the rule of quota.Pool.
//
// An entry counts for the owner that the ledger stores with its record, so a new leader knows whose it is. A schema or a
// context that several versions use counts for the owner of the first of them that the state has seen.
type shares struct {
	bytesMax        int64 // of one user
	bytes, contexts *quota.Pool[coordinator.Owner]
}

func newShares(bytesMax int64) shares {
	return shares{
		bytesMax: bytesMax,
		bytes:    quota.NewPool[coordinator.Owner](bytesMax), contexts: quota.NewPool[coordinator.Owner](ContextsMax),
	}
}

func (s *shares) totalBytes() int64 {
	_, total := s.bytes.Held(0)
	return total
}

// addContext counts n, which is 1 or -1, of a context. The default context is free.
func (s *shares) addContext(name string, owner coordinator.Owner, n int64) {
	if name != stored.DefaultContext {
		s.contexts.Add(owner, n)
	}
}

// checkBytes refuses an owner that holds more than its share.
func (s *shares) checkBytes(owner coordinator.Owner) error {
	if s.bytes.Admits(owner, 0, 0) {
		return nil
	}
	own, total := s.bytes.Held(owner)
	return rest.Errorf(rest.TooLarge, "This user's share of the registry is full: delete subjects permanently. "+
		"One user may hold %d MiB, less half of what the others hold, which is %d MiB.", s.bytesMax>>20, (total-own)>>20)
}

// checkTotalBytes refuses a state that is larger than all shares together.
func (s *shares) checkTotalBytes() error {
	if s.totalBytes() > 2*s.bytesMax {
		return rest.Errorf(rest.TooLarge, "The registry may hold %d MiB, and is full: delete subjects permanently.", 2*s.bytesMax>>20)
	}
	return nil
}

// checkContexts refuses an owner that has begun more than its share of the contexts.
func (s *shares) checkContexts(owner coordinator.Owner) error {
	if s.contexts.Admits(owner, 0, 0) {
		return nil
	}
	own, total := s.contexts.Held(owner)
	return rest.Errorf(rest.TooLarge, "This user may begin no more contexts: use one that exists, or delete all subjects of one permanently. "+
		"One user may have %d, less half of those of the others, who have %d.", ContextsMax, total-own)
}
