package partition

import (
	"errors"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Repairable is a partition as package repair sees it.
type Repairable struct{ *Partition }

// Log returns the log in use.
func (r Repairable) Log() *storage.Log { return r.log() }

// Path returns the absolute path of the log's directory.
func (r Repairable) Path() string { return r.dir.Load().absolute(r.name) }

// Committed returns the offset below which this replica knows its records to be committed.
func (r Repairable) Committed() model.Offset {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.replica.Committed()
}

// Replace has the replica marked lost and copied again from the damage on, as soon as the others can elect a leader without it. It takes
// only leaf locks.
func (r Repairable) Replace(cause error) {
	if r.set.Get(r.name) == r.Partition {
		r.noteLoss(lifecycle.PartlyUnreadable, cause)
	}
}

// Repaired takes back a Replace that is not carried out yet, since its cause has ended.
func (r Repairable) Repaired(cause error) {
	r.set.table.update(r.name, func(e *entry) {
		if e.serving() == r.Partition && e.loss.kind == lifecycle.PartlyUnreadable && errors.Is(e.loss.cause, cause) {
			e.loss = loss{}
		}
	})
}
