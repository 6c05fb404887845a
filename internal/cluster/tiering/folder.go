package tiering

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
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

// CheckMarker checks with one request that this node's store has the cluster's marker now. The folder must exist.
func (f *Folder) CheckMarker(ctx context.Context) error { return f.markerCheck.do(ctx) }

func (f *Folder) checkMarker(ctx context.Context) error {
	id := f.options.Image().Bucket.ID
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
