package broker

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// Nothing in this file calls the object store: reports and scrapes must work while it hangs.

// reportRemote describes a partition's remote log and copy backlog. It returns nil unless the partition is tiered and
// this node leads it.
func (b *Broker) reportRemote(p *partition.Partition) *nodeinfo.Remote {
	state := p.State()
	if !state.Leading {
		return nil
	}
	var r *nodeinfo.Remote
	if t := b.tiered; t != nil {
		if w, ok := t.copier.Backlog(p); ok {
			r = &nodeinfo.Remote{
				WaitingBytes: w.Bytes, WaitingSince: millisOf(w.Since), DueSince: millisOf(w.Overdue),
				Reason: string(w.Reason),
			}
		}
	}
	if r == nil {
		if !state.Remote.Exists() {
			return nil
		}
		r = new(nodeinfo.Remote)
	}
	r.LocalStart = int64(p.Offsets().LocalStart)
	r.End = int64(state.Remote.End)
	r.Bytes = state.Remote.Bytes
	return r
}

// storeReporter returns a function that reports the store's state, with totals over the partitions that this node leads.
func (b *Broker) storeReporter() func() *nodeinfo.Store {
	fileSystem, onDataDisk := b.storeFileSystem()
	return func() *nodeinfo.Store {
		s := b.storeState()
		if s == nil {
			return nil
		}
		s.FileSystem = fileSystem
		s.OnDataDisk = onDataDisk
		for p := range b.partitions.All() {
			if r := b.reportRemote(p); r != nil {
				s.Bytes += r.Bytes
				s.Add(r.Backlog)
			}
		}
		image := b.quorum.Image()
		s.UsersLeftOut = s.URL != "" && s.LagMax >= 0 && b.config.Remote.SecretKey == "" && len(image.Users.Names()) > 0
		return s
	}
}

// storeFileSystem returns the file system of a file:// store, and whether the store shares a disk with a data
// directory. It is called only once, since a network file system may hang later.
func (b *Broker) storeFileSystem() (fileSystem string, onDataDisk bool) {
	c := b.config.Remote.Store
	if c == nil {
		return "", false
	}
	at, err := objstore.ParseURL(c.URL)
	if err != nil || at.Scheme != objstore.File {
		return "", false
	}
	system := host.This()
	store := system.Directory(b.fs, at.Path)
	for _, dir := range b.dirs.All() {
		// File systems such as ZFS have no device, and are told apart by their size.
		d := system.Directory(b.fs, dir.Absolute())
		sameDevice := d.FileSystem == store.FileSystem && d.Device.Name == store.Device.Name
		namedOrSameSize := d.Device.Name != "" || d.TotalBytes == store.TotalBytes
		if store.TotalBytes > 0 && sameDevice && namedOrSameSize {
			onDataDisk = true
		}
	}
	return store.FileSystem, onDataDisk
}

// storeState returns the store's settings, failures and restore point status, without the partitions' sizes and
// backlogs. It returns nil if the node has no store and the cluster has never used one.
func (b *Broker) storeState() *nodeinfo.Store {
	t := b.tiered
	image := b.quorum.Image()
	if t == nil && image.Bucket.ID == "" {
		return nil
	}
	values := b.remoteValues(image)
	bucket := &image.Bucket
	s := &nodeinfo.Store{Folder: bucket.ID, LagMax: -1, DeletionMillis: deletionMillis(&values, bucket)}
	if bucket.Newest.Key != "" {
		s.NewestPoint = int64(bucket.Newest.Time)
		s.OldestPoint = int64(bucket.Oldest.Time)
	}
	if bucket.Restoring() {
		s.RestoringSince = int64(bucket.Restore.Began)
	}
	s.TakenOver = len(bucket.Sources) > 0
	for _, source := range bucket.Sources {
		s.TakenOver = s.TakenOver && source.Owned
		swept := source.Owned && t != nil && source.URL == b.config.Remote.Store.URL
		if !swept && !slices.Contains(s.Borrowed, source.URL) {
			s.Borrowed = append(s.Borrowed, source.URL)
		}
	}
	if t == nil {
		return s
	}
	s.URL = b.config.Remote.Store.URL
	// The copier also fails if the store works but lacks the cluster's folder.
	if m := t.store.Stats(); m.LastError != nil {
		s.Failure = failureOf(m.FailingSince, m.LastError.Error())
	} else if c := t.copier.Stats(); c.LastError != nil {
		s.Failure = failureOf(c.FailingSince, c.LastError.Error())
	} else if since, err := t.copier.SourceFailure(); err != nil {
		s.Failure = failureOf(since, err.Error())
	}
	if since, err := t.folder.Doubt(); err != nil {
		s.Doubt = failureOf(since, err.Error())
	}
	if since, err := t.copier.EvictionFailure(); err != nil {
		s.EvictionFailure = failureOf(since, err.Error())
	}
	reportDamage(s, t.copier.Damage())
	points := b.points.Status()
	s.DeletionMillis = max(s.DeletionMillis, time.Until(points.HeldUntil).Milliseconds()+2*values.SweepInterval.Milliseconds())
	if points.Enabled {
		s.LagMax = values.LagMax.Milliseconds()
		s.LostMillis = points.Lost.Milliseconds()
		s.LostRecords = points.LostRecords
		s.PointFailure = failureOf(points.FailingSince, points.Failure)
	}
	if points.Active {
		s.SweepFailure = failureOf(points.Sweep.FailingSince, points.Sweep.Failure)
	}
	return s
}

// reportDamage adds the damage that the node has found in the store to its report.
func reportDamage(s *nodeinfo.Store, found []tiering.Damage) {
	var lost, repairable []tiering.Damage
	for _, d := range found {
		if d.Lost {
			lost = append(lost, d)
			s.UnrecoverableOffsets += int64(d.End - d.Start)
		} else {
			repairable = append(repairable, d)
		}
	}
	s.DamagedObjects = int64(len(repairable))
	s.Damaged = describeDamage(repairable)
	s.Unrecoverable = describeDamage(lost)
}

// describeDamage names the first few damaged objects with their offsets. It returns nil if there are none.
func describeDamage(found []tiering.Damage) *nodeinfo.Failure {
	const namedMax = 3
	var named []string
	for _, d := range found[:min(len(found), namedMax)] {
		named = append(named, fmt.Sprintf("%s: %s", d.Partition, d.Damage))
	}
	if len(found) > namedMax {
		named = append(named, fmt.Sprintf("and %d more", len(found)-namedMax))
	}
	return failureOf(time.Time{}, strings.Join(named, "; "))
}

// deletionMillis bounds how long deleted records stay in the store; docs/internals/restore-points.md derives it.
func deletionMillis(v *settings.RemoteValues, bucket *meta.Bucket) int64 {
	interval := v.CopyInterval.Milliseconds()
	sweep := v.SweepInterval.Milliseconds()
	kept := v.RestoreRetention.Milliseconds()
	if v.LagMax < 0 && bucket.Newest.Key != "" { // the last point has to expire first
		return max(interval, kept+sweep) + 2*sweep
	}
	if v.LagMax < 0 {
		return interval + 2*sweep
	}
	return 2*interval + v.LagMax.Milliseconds() + kept + kept/32 + sweep
}

// storeMetrics returns the function that supplies the object store's metrics, or nil if the node has no store.
func (b *Broker) storeMetrics() func() *metrics.Store {
	t := b.tiered
	if t == nil {
		return nil
	}
	return func() *metrics.Store {
		return &metrics.Store{
			Store: b.storeState(), Ops: t.store.Stats().Ops, Reads: t.bucket.Stats(), Sweep: b.points.Status().Sweep,
			Traffic: t.link.Traffic(), Repairs: t.copier.Stats().Repairs,
		}
	}
}

func failureOf(since time.Time, text string) *nodeinfo.Failure {
	if text == "" {
		return nil
	}
	return &nodeinfo.Failure{Since: millisOf(since), Error: text}
}

// millisOf returns milliseconds since 1970, and 0 for the zero time.
func millisOf(t time.Time) int64 { return max(0, t.UnixMilli()) }
