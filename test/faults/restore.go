//go:build linux

package faults

import (
	"context"
	"errors"
	"slices"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
)

// restoreElsewhere restores a new node from a restore point that the run's dedicated controllers have written, if the run has those and
// a store. The clients have long stopped, so the node must have all records of the tiered topics, and the ACL. Its logs go into the
// history as a replica's.
func (o *operator) restoreElsewhere(ctx context.Context, l load.Options, res *result) error {
	target, ours := o.target.(cluster.Chronik)
	if !ours || o.store == nil || len(o.cluster.Controllers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	successor, err := o.cluster.StartSuccessor(ctx, target.Server, slices.Concat(o.store.access(), res.aclSettings()))
	if err != nil {
		return err
	}
	at := []string{successor.Address}
	if err := o.chronikAt(ctx, at, "cluster", "restore", "--from", o.store.url(), "--yes"); err != nil {
		return err
	}
	res.restored = true
	for _, of := range []load.Options{l, l.Transactional(history.Source), l.Transactional(history.Target)} {
		err = errors.Join(err, load.ReadMirror(ctx, of, successor.Address, successor.ID))
	}
	if err != nil || !o.hasACLs {
		return err
	}
	a, err := admin.New(at)
	if err != nil {
		return err
	}
	defer a.Close()
	return a.TryForbidden(ctx)
}
