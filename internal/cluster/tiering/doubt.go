package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/platform/retry"
)

// The reasons for doubt. The errors of Folder wrap them, and add the remedy.
var (
	ErrNoMarker     = errors.New("it is not the one that this cluster uses, or has lost objects")
	ErrOutdated     = errors.New("it is an older copy of the one that this cluster uses, or has lost its newest objects")
	ErrTakenOver    = errors.New("a restored cluster has taken over this cluster's folder")
	ErrShared       = errors.New("another cluster uses this cluster's folder")
	ErrStoresDiffer = errors.New("the nodes do not see the same object store")
)

// findings has what each check has last found wrong. A request that fails finds nothing, and changes nothing here.
type findings struct {
	marker, owner, nodes error
	// isolated is set if other nodes have the folder too, but none of them sees what this node writes.
	isolated bool
}

func (d findings) first() error { return cmp.Or(d.marker, d.owner, d.nodes) }

// own returns the doubt about this node's own store.
func (d findings) own() error {
	if d.isolated {
		return d.first()
	}
	return cmp.Or(d.marker, d.owner)
}

func (f *Folder) found() findings {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.findings
}

// Doubt returns why this node does not rely on the folder, and since when, or nil. It makes no request.
func (f *Folder) Doubt() (since time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.since, f.mu.first()
}

// Doubts returns how often a doubt has begun. What was written shortly before a doubt may be missing after it.
func (f *Folder) Doubts() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.doubts
}

// update calls change while holding f.mu, and logs if that has changed the doubt.
func (f *Folder) update(change func()) {
	f.mu.Lock()
	before := f.mu.first()
	change()
	after := f.mu.first()
	if after == nil {
		f.mu.since = time.Time{}
	} else if before == nil {
		f.mu.since = time.Now()
		f.mu.doubts++
		f.checkSoon()
	}
	f.mu.Unlock()
	switch {
	case after != nil && (before == nil || before.Error() != after.Error()):
		f.options.Logger.Warn("The object store is in doubt: records stay on the disks, nothing is deleted from the store, and no "+
			"restore point is written", "error", after)
	case after == nil && before != nil:
		f.options.Logger.Info("The object store is no longer in doubt")
	}
}

func (f *Folder) checkSoon() { signal(f.wake) }

// Run checks the folder regularly until ctx ends, so that a node notices a doubt, and its end, even if it leads nothing.
// It compares the nodes' stores only at the start and on suspicion, since that takes a write.
func (f *Folder) Run(ctx context.Context) error {
	var failures int64
	var trimFailed time.Time
	for check := f.ConfirmAll; ctx.Err() == nil; {
		if check(ctx) != nil {
			failures++
			_ = retry.Sleep(ctx, backoff(failures))
			continue
		}
		failures, check = 0, f.Confirm
		if f.crowded.Load() && time.Since(trimFailed) > trimRetryInterval {
			if err := f.trim(ctx); err != nil {
				trimFailed = time.Now()
				f.options.Logger.Debug("deleting old stamps and probes failed", "error", err)
			}
		}
		select {
		case <-f.wake:
			check = f.ConfirmAll
		case <-time.After(f.options.CheckInterval):
		case <-ctx.Done():
		}
	}
	return nil
}

func (f *Folder) noMarker(problem string) error {
	return fmt.Errorf("the object store %s, so %w. Mount a file:// directory on all nodes, and give all the same remote.storage.url "+
		"and remote.storage.endpoint. If the bucket has moved, copy all its objects. If the owner file or the whole bucket is lost, run "+
		"`chronik cluster store accept`", problem, ErrNoMarker)
}

func outdated(absent string) error {
	return fmt.Errorf("the object store lacks %s and the cluster's last stamps, so %w. Mount a file:// directory on all nodes, and "+
		"check remote.storage.url and remote.storage.endpoint. If the bucket has moved, copy all its objects again. If the newer "+
		"objects are lost, run `chronik cluster store accept`", absent, ErrOutdated)
}

func (f *Folder) takenOver(by string) error {
	return fmt.Errorf("%w %s, and writes to the folder %.64q. Use that cluster. Stop this one, after saving with `chronik backup` "+
		"any records that only it has", ErrTakenOver, f.options.Image().Bucket.ID, by)
}

// shared describes a conflict. later is policy.Evidence.Later.
func (f *Folder) shared(later int64) error {
	id := f.options.Image().Bucket.ID
	if later == 0 {
		return fmt.Errorf("%w %s, so one of the two runs on a copy of the other's disks. Stop the copy for good, and then run "+
			"`chronik cluster store accept`", ErrShared, id)
	}
	if generation := f.options.Image().Bucket.Generation; later < generation-policy.ReclaimGap/2 {
		return fmt.Errorf("%w %s, or did: the folder has a later state than the one that `chronik-server recover` went on with. If the "+
			"other nodes still run, stop this cluster. To get that state, start nodes with new data directories, and run `chronik cluster "+
			"restore --from %s --folder=%s`. To give it up, run `chronik cluster store accept --discard-other-points`",
			ErrShared, id, f.options.URL, id)
	}
	return fmt.Errorf("%w %s, and has written a later state, so one of the two runs on a copy of the other's disks. If these disks "+
		"are the copy or an old snapshot, stop this cluster, and leave the store as it is. To get the later state back, start nodes "+
		"with new data directories, and run `chronik cluster restore --from %s --folder=%s`; if it has no restore point, give it "+
		"up with `chronik cluster store accept --discard-other-points`. If this cluster is the original, stop the copy for good, and "+
		"then run `chronik cluster store accept`", ErrShared, id, f.options.URL, id)
}
