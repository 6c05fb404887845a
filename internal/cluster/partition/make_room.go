package partition

import "github.com/chronik/chronik/internal/log/storage"

// MakeRoom removes, from disks that are low on space, the set-aside segments of damaged replicas whose offsets are copied again. So
// replacing a replica does not need room for two copies of it. What does not expire, such as the originals of `chronik log repair`, stays.
func (r *Asides) MakeRoom() {
	for _, d := range r.dirs.all {
		if !d.Disk.LowOnSpace() {
			continue
		}
		for _, a := range d.Disk.Asides() {
			p := r.table.entry(a.Of).partition
			if a.Kind != storage.AsideDamaged || a.Expires.IsZero() || p == nil || p.State().ReplicaCount() == 1 || p.log().LacksRecords() {
				continue
			}
			if bytes, err := a.RemoveSegmentsBelow(Repairable{p}.Committed()); bytes > 0 || err != nil {
				r.logger.Info("Removed damaged files that are copied again, since the disk is low on space",
					"dir", a.Path, "bytes", bytes, "error", err)
			}
		}
	}
}
