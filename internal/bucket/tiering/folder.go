package tiering

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// markerBytesMax limits the download of a marker object, which contains only a cluster id.
	markerBytesMax = 4 << 10
	// markerAgeMax is for how long uploads rely on one read of the marker.
	markerAgeMax = 5 * time.Second
	// markerReads is the number of reads that must find the marker missing or wrong.
	markerReads = 3
	// checkRetryLimit is for how long a request is repeated, so that a check of several passes on an unreliable store.
	checkRetryLimit = time.Second
)

// FolderOptions configures a Folder.
type FolderOptions struct {
	Node  model.NodeID
	Store objstore.Store
	// URL is remote.storage.url, for messages.
	URL      string
	Image    func() *meta.Image
	Metadata partition.Metadata
	// Ask sends a request to another node's Folder.Handle.
	Ask func(ctx context.Context, node model.NodeID, body []byte) ([]byte, error)
	// NewestPoint returns the generation in which the store's newest restore point of a folder was written, or 0.
	NewestPoint func(ctx context.Context, store objstore.Store, folder string) (int64, error)
	// PointGeneration returns the generation in which the restore point with a key was written.
	PointGeneration func(key string) int64
	// CheckInterval is the time between the checks of a node that does nothing else with the store.
	CheckInterval time.Duration
	Logger        *slog.Logger
}

// Folder creates and checks the cluster's folder: the key prefix under which the cluster writes to the object store. Its
// methods may be called concurrently.
//
// The first node that needs the folder chooses a random name, writes the marker object <name>/cluster, and commits the
// name to the metadata. There are three checks, and each includes the one before: CheckMarker, Confirm and ConfirmAll.
// What they find wrong is the node's Doubt, until the same check passes.
type Folder struct {
	options FolderOptions

	opening, markerCheck, ownerCheck, nodesCheck sharedCall

	opened   atomic.Bool   // the folder exists, and this node has checked it once
	examined atomic.Bool   // the check for other clusters has come to a result once
	crowded  atomic.Bool   // the last listing had enough obsolete objects for a deletion
	wake     chan struct{} // makes Run check now; capacity 1

	proposed string // the name whose marker this node may have written; guarded by opening
	conflict string // the name of the last conflict, which a stale listing must not end; guarded by ownerCheck
	probe    string // the key of a probe that some node has not seen; guarded by nodesCheck

	mu struct {
		sync.Mutex
		findings
		since      time.Time // when the doubt began
		doubts     int64
		markerSeen time.Time
		agreed     time.Time   // when this node last knew that it sees the same store as others
		stamp      string      // the name of the last stamp that is known to be in the store
		listed     meta.Bucket // the last state whose stamp a check has listed
	}
}

// NewFolder returns the cluster's folder. It starts nothing.
func NewFolder(o FolderOptions) *Folder {
	o.Store = objstore.Retrying(o.Store, checkRetryLimit)
	f := &Folder{options: o, wake: make(chan struct{}, 1)}
	f.opening.init(f.open)
	f.markerCheck.init(f.checkMarker)
	f.ownerCheck.init(f.checkOwner)
	f.nodesCheck.init(f.checkNodes)
	return f
}

// MarkerKey returns the key of a folder's marker.
func MarkerKey(id string) string { return id + "/cluster" }

// ID returns the folder's name (meta.Bucket.ID) for an upload, and creates the folder if necessary. It fails in doubt,
// unless the doubt is about another node's store.
func (f *Folder) ID(ctx context.Context) (string, error) {
	f.mu.Lock()
	err, seen := f.mu.own(), f.mu.markerSeen
	f.mu.Unlock()
	switch {
	case err != nil:
	case !f.opened.Load():
		err = f.opening.do(ctx)
	case time.Since(seen) > markerAgeMax:
		err = f.CheckMarker(ctx)
	}
	if err != nil {
		return "", err
	}
	return f.options.Image().Bucket.ID, nil
}

// open creates the folder if necessary, and checks it before this node's first upload.
func (f *Folder) open(ctx context.Context) error {
	if f.opened.Load() {
		return nil
	}
	id, err := f.choose(ctx)
	if err != nil {
		return fmt.Errorf("create the cluster's folder in the object store: %w", err)
	}
	if err := f.confirmOwner(ctx); err != nil {
		return err
	}
	switch {
	case f.proposed == id:
		// Without a stamp, a copy from before the first restore point would not be recognized as an older one.
		if err := f.Stamp(ctx); err != nil {
			return err
		}
	case f.proposed != "":
		_ = f.options.Store.Delete(ctx, []string{MarkerKey(f.proposed)}) // another node was first; a marker that stays does no harm
	}
	_ = f.nodesCheck.do(ctx) // a node that does not respond must not stop uploads
	f.opened.Store(true)
	return f.found().own()
}

func randomName() string {
	random := model.NewUUID()
	return hex.EncodeToString(random[:])
}

// choose returns the folder name in the metadata. If there is none, it first writes a marker and submits a new name.
func (f *Folder) choose(ctx context.Context) (string, error) {
	next := f.options.Image().Bucket
	if next.ID != "" {
		return next.ID, nil
	}
	if f.proposed == "" {
		f.proposed = randomName()
	}
	if err := f.options.Store.Put(ctx, MarkerKey(f.proposed), f.marker()); err != nil {
		return "", err
	}
	next.Generation++
	next.ID = f.proposed
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if _, err := f.options.Metadata.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
		return "", err
	}
	if id := f.options.Image().Bucket.ID; id != "" {
		return id, nil
	}
	return "", errors.New("the metadata was changed concurrently")
}

// marker returns the content of the marker object: the cluster id, which also shows an operator whose folder this is.
func (f *Folder) marker() []byte { return fmt.Appendf(nil, "%s\n", f.options.Image().ClusterID) }

// CheckMarker checks with one request that this node's store has the cluster's marker now.
func (f *Folder) CheckMarker(ctx context.Context) error { return f.markerCheck.do(ctx) }

func (f *Folder) checkMarker(ctx context.Context) error {
	id := f.options.Image().Bucket.ID
	if id == "" { // a restored cluster has remote logs before it has a folder
		return errors.New("the cluster has no folder in the object store yet")
	}
	var found error
	for range markerReads {
		data, err := f.options.Store.GetAll(ctx, MarkerKey(id), markerBytesMax)
		by, fenced := bytes.CutPrefix(data, []byte(fencedMarker))
		switch {
		case errors.Is(err, objstore.ErrNotFound):
			found = f.noMarker("lacks " + MarkerKey(id))
		case err != nil && !errors.Is(err, objstore.ErrTooLarge):
			return fmt.Errorf("read %s: %w", MarkerKey(id), err)
		case fenced:
			found = f.takenOver(string(bytes.TrimSpace(by)))
		case !bytes.Equal(data, f.marker()):
			found = f.noMarker("has something else than this cluster's id in " + MarkerKey(id))
		default:
			f.update(func() { f.mu.marker, f.mu.markerSeen = nil, time.Now() })
			return nil
		}
	}
	f.update(func() { f.mu.marker = found })
	return found
}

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

// shared describes a conflict. later is tierpolicy.Evidence.Later.
func (f *Folder) shared(later int64) error {
	id := f.options.Image().Bucket.ID
	if later == 0 {
		return fmt.Errorf("%w %s, so one of the two runs on a copy of the other's disks. Stop the copy for good, and then run "+
			"`chronik cluster store accept`", ErrShared, id)
	}
	restore := printable.Command("chronik cluster restore --from %s --folder=%s", f.options.URL, id)
	if generation := f.options.Image().Bucket.Generation; later < generation-tierpolicy.ReclaimGap/2 {
		return fmt.Errorf("%w %s, or did: the folder has a later state than the one that `chronik-server recover` went on with. If the "+
			"other nodes still run, stop this cluster. To get that state, start nodes with new data directories, and run `%s`. "+
			"To give it up, run `chronik cluster store accept --discard-other-points`", ErrShared, id, restore)
	}
	return fmt.Errorf("%w %s, and has written a later state, so one of the two runs on a copy of the other's disks. If these disks "+
		"are the copy or an old snapshot, stop this cluster, and leave the store as it is. To get the later state back, start nodes "+
		"with new data directories, and run `%s`; if it has no restore point, give it "+
		"up with `chronik cluster store accept --discard-other-points`. If this cluster is the original, stop the copy for good, and "+
		"then run `chronik cluster store accept`", ErrShared, id, restore)
}
