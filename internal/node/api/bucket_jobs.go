package api

import (
	"context"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/node/change"
)

// jobsNote is for the rule of UpdateFeatures.
const jobsNote = "also for chronik's tagged fields, which restore the cluster, verify its bucket and administer mirrors; " +
	"DESCRIBE for the status of mirrors"

// BucketJobs restores the cluster and verifies its bucket. Errors of type *wire.Error are for the client.
type BucketJobs interface {
	// Start starts the job that a question asks for, and returns its id.
	Start(q bucketjob.Request) (job string, err error)
	// Poll returns a job's state once it has ended, or when ctx ends.
	Poll(ctx context.Context, job string) (bucketjob.Response, error)
}

// bucketJob answers chronik's tagged field of UpdateFeatures.
func (c call) bucketJob(ctx context.Context, q bucketjob.Request) kmsg.Response {
	job, err := q.Job, error(nil)
	if job == "" {
		if job, err = c.h.BucketJobs.Start(q); err == nil {
			c.recordBucketJob(ctx, q)
		}
	}
	var answer bucketjob.Response
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, bucketjob.PollWait)
		defer cancel()
		answer, err = c.h.BucketJobs.Poll(ctx, job)
	}
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	resp.ErrorCode, resp.ErrorMessage = wireCode(err), errorMessage(err)
	if err == nil {
		answer.Put(resp)
	}
	return resp
}

// recordBucketJob records the request for a change rather than its outcome, since the job outlives the request.
func (c call) recordBucketJob(ctx context.Context, q bucketjob.Request) {
	tracker, ok := ctx.Value(trackerKey{}).(*changeTracker)
	cluster := change.Cluster.Named(c.image.ClusterID)
	switch r := q.Restore; {
	case !ok:
	case q.Cancel:
		tracker.record("Cancellation of a restore requested", changed, cluster)
	case r != nil && !r.DryRun:
		at := "newest"
		if !r.At.IsZero() {
			at = r.At.UTC().Format(time.RFC3339Nano)
		}
		tracker.record("Restore requested", changed, cluster, change.Text("from", r.From), change.Text("folder", r.Folder),
			change.Text("at", at), change.Text("take_over", strconv.FormatBool(r.TakeOver)))
	}
}
