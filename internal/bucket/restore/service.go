package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options configures a Service.
type Options struct {
	Relay  *relay.Relay
	Submit func(context.Context, controller.Command) (any, error)
	Voters func() []model.NodeID
	// URL is remote.storage.url, or "", and Store what it names. Open opens a URL with this node's endpoint and credentials.
	URL   string
	Store objstore.Store
	Open  func(url string) (objstore.Store, error)
	// Folder is this cluster's folder, or nil without a URL.
	Folder *tiering.Folder
	// Copier returns this node's copier, which is built after the Service. It is nil without a URL.
	Copier func() *tiering.Copier
	// Secret is remote.restore.secret.key.
	Secret string
	// Static has this node's own settings, and Settings those that govern the cluster.
	Static   map[string]string
	Settings meta.ClusterSettings
	// Dir is the data directory, in FS.
	FS  vfs.FS
	Dir string
	// AuditsToTopic is set if this cluster writes its own events to controller.AuditTopic.
	AuditsToTopic bool
	// LowerShares is sharestate.Lower, which belongs to a higher layer.
	LowerShares func(
		last map[string][]byte, now time.Time, endOf func(model.TopicID, model.Partition) model.Offset,
		replace func(group string, topic model.TopicID, n model.Partition, key, value []byte),
	) error
	Logger *slog.Logger
}

// Service runs the list, restore and verify jobs that clients start on this node, and builds this node's logs for a
// restore that any node runs. All methods may be called concurrently.
type Service struct {
	Options
	ctx        context.Context // ends with Run
	end        context.CancelFunc
	goroutines sync.WaitGroup

	builds struct {
		sync.Mutex
		attempt uint64    // meta.Restore.Attempt in the last applied image
		current *build    // that attempt's build, or nil
		restore restoreID // what the attempt belongs to
		// tails has the positions that the restore's builds have reached. Only the current build uses the map.
		tails map[partitionID]point.TailPosition
	}
	mu   sync.Mutex // keeps spawnLocked from starting a goroutine once Run waits
	jobs *jobs.Runner[*job]
}

// New returns a Service. It starts nothing.
func New(o Options) *Service {
	s := &Service{Options: o}
	s.ctx, s.end = context.WithCancel(context.Background())
	s.jobs = newJobRunner(s.ctx)
	return s
}

// Run waits until ctx ends, and then ends all jobs and builds.
func (s *Service) Run(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.jobs.Close()
	s.goroutines.Wait()
	return nil
}

var (
	errStopping = errors.New("the node is stopping")
	errNoStore  = errors.New("tiered storage is off: start all nodes with remote.storage.url")
)

// spawnLocked starts a goroutine that Run waits for.
func (s *Service) spawnLocked(f func()) error {
	if s.ctx.Err() != nil {
		return errStopping
	}
	s.goroutines.Go(f)
	return nil
}

// route returns a function that maps an object's key to its store, by the key's folder: that of a source, or this cluster's.
// The stores repeat failed requests for patience.
func (s *Service) route(sources []meta.BucketSource, patience time.Duration) func(key string) objstore.Store {
	stores := make(map[string]objstore.Store, len(sources))
	for _, source := range sources {
		stores[source.ID] = tiering.SourceStore(s.Store, source, s.Open)
	}
	return func(key string) objstore.Store {
		store := cmp.Or(stores[folderOf(key)], s.Store)
		if several, ok := store.(tier.Copies); ok {
			return withCopies{objstore.Retrying(store, patience), several.Copies()}
		}
		return objstore.Retrying(store, patience)
	}
}

type withCopies struct {
	objstore.Store
	copies []objstore.Store
}

// Copies implements tier.Copies.
func (w withCopies) Copies() []objstore.Store { return w.copies }

// outageMax is how long a restore repeats a request that fails.
const outageMax = 30 * time.Second

// openRetrying is Open, for a store that repeats failed requests.
func (s *Service) openRetrying(url string) (objstore.Store, error) {
	store, err := s.Open(url)
	return objstore.Retrying(store, outageMax), err
}

// ownStore is Store, and repeats failed requests.
func (s *Service) ownStore() objstore.Store { return objstore.Retrying(s.Store, outageMax) }

// logReader returns a reader of remote logs. Callers use only the methods that bypass the cache, so Bucket.Run is not
// needed.
func logReader(storeOf func(string) objstore.Store) *tier.Bucket {
	return tier.New(tier.Options{Store: storeOf(""), Route: storeOf})
}

func folderOf(key string) string {
	folder, _, _ := strings.Cut(key, "/")
	return folder
}

const (
	// jobsMax limits the jobs on a node, counting running jobs and finished jobs whose results are kept.
	jobsMax = 16
	// abandonedAfter is how long a job outlives its client's last poll, unless it is changing the cluster.
	abandonedAfter = 30 * time.Second
)

// job is the state of one client request while this node works on it.
type job struct {
	progress jobs.Tracker
	restore  *bucketjob.Restore // nil for other requests
	// changing is set while a restore changes the cluster. The job then goes on even if its client has gone.
	changing atomic.Bool
	response bucketjob.Response // complete once the job has ended
}

func newJobRunner(ctx context.Context) *jobs.Runner[*job] {
	return jobs.New(ctx, jobs.Options[*job]{
		AbandonAfter: abandonedAfter,
		KeepResults:  true,
		MustFinish:   func(j *job) bool { return j.changing.Load() },
	})
}

// Start starts the job for a request, and returns the job's id. If the same restore is running, Start returns its id.
func (s *Service) Start(request bucketjob.Request) (id string, err error) {
	work, err := s.workFor(request)
	if err != nil {
		return "", wire.Errorf(kerr.InvalidRequest, "%s", err)
	}
	sameRestore := func(j *job) bool {
		return j.changing.Load() && request.Restore != nil && reflect.DeepEqual(j.restore, request.Restore)
	}
	if id, found := s.jobs.Find(sameRestore); found {
		return id, nil
	}
	j := &job{restore: request.Restore}
	j.progress.Set("reading the bucket", 0, 0)
	id, err = s.jobs.Start(j, jobsMax, func(ctx context.Context) error {
		defer j.changing.Store(false)
		return work(ctx, j)
	})
	if full, ok := errors.AsType[jobs.FullError](err); ok {
		return "", wire.Errorf(kerr.PolicyViolation, "this node runs %d restores and verifications already: wait until one ends", full.Jobs)
	}
	if err != nil {
		return "", wire.Errorf(kerr.BrokerNotAvailable, "%s", errStopping)
	}
	return id, nil
}

// workFor validates a request, and returns the function that executes it.
func (s *Service) workFor(q bucketjob.Request) (work func(context.Context, *job) error, err error) {
	switch {
	case q.Cancel:
		return func(ctx context.Context, _ *job) error { return s.cancelRestore(ctx) }, nil
	case s.URL == "":
		return nil, errNoStore
	case q.List != nil:
		work = func(ctx context.Context, j *job) (err error) {
			j.response.Points, err = s.listPoints(ctx, *q.List)
			return err
		}
		return work, checkLocation(&q.List.From, q.List.Folder)
	case q.Restore != nil:
		q.Restore.TakeOver = q.Restore.TakeOver || q.Restore.DeleteOldPoints
		q.Restore.At = q.Restore.At.UTC() // so that Start can compare requests
		q.Restore.WithoutTopics = slices.Compact(slices.Sorted(slices.Values(q.Restore.WithoutTopics)))
		work = func(ctx context.Context, j *job) (err error) {
			j.response.Restored, err = s.restore(ctx, j, *q.Restore)
			return err
		}
		return work, checkLocation(&q.Restore.From, q.Restore.Folder)
	case q.Accept != nil:
		return func(ctx context.Context, j *job) (err error) {
			j.response.Accepted, err = s.accept(ctx, j, *q.Accept)
			return err
		}, nil
	case q.Verify != nil:
		return func(ctx context.Context, j *job) (err error) {
			j.response.Verified, err = s.verify(ctx, &j.progress, *q.Verify)
			return err
		}, nil
	}
	return nil, errors.New("the request is too large, or this node's version does not support it")
}

// checkLocation validates a URL and a folder name, and rewrites the URL in its canonical form.
func checkLocation(url *string, folder string) error {
	location, err := objstore.ParseURL(*url)
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	*url = location.String()
	if folder != "" && !isFolder(folder) {
		return fmt.Errorf("%.100q is not the name of a folder; --list shows them", folder)
	}
	return nil
}

// Poll returns a job's state once the job or ctx has ended.
func (s *Service) Poll(ctx context.Context, id string) (bucketjob.Response, error) {
	status, found := s.jobs.Poll(ctx, id)
	switch {
	case !found:
		return bucketjob.Response{}, wire.Errorf(kerr.ResourceNotFound,
			"job not found: the node has restarted, or the job was not polled for %s; run the command again", abandonedAfter)
	case !status.Done:
		return bucketjob.Response{Job: id, Progress: status.Job.progress.Get()}, nil
	case status.Err != nil:
		return bucketjob.Response{}, wire.Errorf(kerr.InvalidRequest, "%.4000s", errorText(status.Err))
	}
	response := status.Job.response
	response.Job = id
	response.Done = true
	return response, nil
}

// errorText returns an error's message for the operator. For a *wire.Error it omits the name of the Kafka error code.
func errorText(err error) string {
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return refused.Message
	}
	return err.Error()
}
