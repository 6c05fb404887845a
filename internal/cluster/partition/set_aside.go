package partition

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Asides is the register of the records that a node has set aside, on all its disks. storage.AsideKind has their names, expiries
// and alarms.
type Asides struct {
	*host
	dirs *LogDirs
}

// all returns what is set aside, and the logs that no topic claims.
func (r *Asides) all() []storage.Aside {
	var all []storage.Aside
	for _, d := range r.dirs.all {
		all = append(all, d.Disk.Asides()...)
	}
	if !slices.ContainsFunc(r.dirs.all, func(d *directory) bool { return d.Disk == r.options.Disk }) {
		all = append(all, r.options.Disk.Asides()...)
	}
	if image := r.image.Load(); image != nil && image.Bucket.Restoring() {
		return all // a restore builds logs before their topics exist, and continues them after a restart
	}
	for name, e := range r.table.troubled() {
		for _, d := range e.at {
			if e.unclaimed && d.Disk.HasSegments(name) {
				all = append(all, storage.Aside{Path: d.absolute(name), Kind: storage.AsideForeign, Of: name})
			}
		}
	}
	return all
}

// removeExpired removes the records whose time is up. A removal that fails is repeated by the next call.
func (r *Asides) removeExpired(now time.Time) {
	for _, a := range r.all() {
		if a.Expired(now) && !r.mayBeNeeded(a) {
			r.logger.Info("Removed records that were set aside, and have expired", "path", a.Path, "error", a.Remove())
		}
	}
}

// mayBeNeeded reports whether damaged files, or the journal's records of a missing partition, may still be the only copy of some records,
// because the replica that replaces them is not complete. If their name does not tell the partition, that goes for any
// replica of this node.
func (r *Asides) mayBeNeeded(a storage.Aside) bool {
	if a.Kind != storage.AsideDamaged && a.Kind != storage.AsideUnreplayed {
		return false
	}
	names := []model.TopicPartition{a.Of}
	if a.Of.Topic == "" {
		names = r.table.names()
	}
	return slices.ContainsFunc(names, func(name model.TopicPartition) bool {
		e := r.table.entry(name)
		return e.offline != nil || e.loss.kind != lifecycle.NoLoss ||
			e.partition != nil && (!e.partition.State().Trusts(r.node) || e.partition.log().LacksRecords())
	})
}

// keepCut copies the records aside that a Truncate or StartOver is about to remove, if the effect says so. Deleted records are not copied.
func (p *Partition) keepCut(e replica.Effect) error {
	if e.Keep == replica.Discard {
		return nil
	}
	from, kind := p.State().Start, storage.AsideDiverged
	if e.Kind == replica.Truncate {
		from = max(from, e.Offset)
	}
	if e.Keep == replica.KeepForAWhile {
		kind = storage.AsideTruncated
	}
	a, ok, err := p.log().CopyAside(from, kind)
	if !ok {
		return err
	}
	if e.Keep == replica.KeepForEver {
		p.set.logger.Error("The leader lacks committed records, and no decision to give them up is recorded; they are set aside",
			"partition", p.name, "from", from, "to", p.log().EndOffset(), "dir", a.Path)
	} else {
		p.set.logger.Warn("Set aside the records that an election cuts; they may have been acknowledged",
			"partition", p.name, "from", from, "to", p.log().EndOffset(), "dir", a.Path, "until", a.Expires)
	}
	return nil
}
