package api

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/security/acl"
)

// jobsNote is the note on the access rule of UpdateFeatures, whose tagged fields carry chronik's jobs.
const jobsNote = "also for chronik's tagged fields, which restore the cluster, verify its bucket and administer mirrors; " +
	"DESCRIBE for the status of mirrors"

// BucketJobs restores the cluster and verifies its bucket. Errors of type *wire.Error are for the client.
type BucketJobs interface {
	// Start starts the requested job, and returns the job's id.
	Start(q bucketjob.Request) (job string, err error)
	// Poll waits until the job or ctx ends, and returns the job's state.
	Poll(ctx context.Context, job string) (bucketjob.Response, error)
}

// bucketJob serves a bucketjob.Request from a tagged field of UpdateFeatures. It starts a job unless the request names
// one, and waits up to bucketjob.PollWait for the result.
func (c call) bucketJob(ctx context.Context, q bucketjob.Request) kmsg.Response {
	job := q.Job
	var err error
	if job == "" && !q.Cancel {
		err = c.refuseIfDenied(acl.Describe, c.image.Topics.Sorted())
	}
	if job == "" && err == nil {
		if job, err = c.h.BucketJobs.Start(q); err == nil {
			c.recordBucketJob(ctx, q)
		}
	}
	var state bucketjob.Response
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, bucketjob.PollWait)
		defer cancel()
		state, err = c.h.BucketJobs.Poll(ctx, job)
	}
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	resp.ErrorCode = wireCode(err)
	resp.ErrorMessage = errorMessage(err)
	if err == nil {
		state.Put(resp)
	}
	return resp
}

// recordBucketJob records the audit event for a job that changes something. The event describes the request rather
// than the outcome, since the job outlives the request.
func (c call) recordBucketJob(ctx context.Context, q bucketjob.Request) {
	tracker, ok := ctx.Value(trackerKey{}).(*changeTracker)
	cluster := change.Cluster.Named(c.image.ClusterID)
	switch r := q.Restore; {
	case !ok:
	case q.Verify != nil:
		for _, l := range q.Verify.AcceptLoss {
			tracker.record("Giving up lost records requested", changed, cluster, change.Names("records", l.Offsets()))
		}
	case q.Cancel:
		tracker.record("Cancellation of a restore requested", changed, cluster)
	case q.Accept != nil && !q.Accept.DryRun:
		tracker.record("Acceptance of the object store requested", changed, cluster,
			change.Text("allow_loss", strconv.FormatBool(q.Accept.AllowLoss)),
			change.Text("discard_other_points", strconv.FormatBool(q.Accept.DiscardOtherPoints)))
	case r != nil && !r.DryRun:
		event := "Restore requested"
		if r.DeleteOldPoints {
			event = "Deletion of the old restore points requested"
		}
		at := "newest"
		if !r.At.IsZero() {
			at = r.At.UTC().Format(time.RFC3339Nano)
		}
		tracker.record(event, changed, cluster, change.Text("from", r.From), change.Text("folder", r.Folder),
			change.Text("at", at), change.Text("take_over", strconv.FormatBool(r.TakeOver)),
			change.Text("take_from", r.TakeFrom), change.Text("allow_loss", strconv.FormatBool(r.AllowLoss)),
			change.Names("accept", strings.Join(r.Accept, ",")),
			change.Text("skip_damaged", strconv.FormatBool(r.SkipDamaged)), change.Names("without_topics", strings.Join(r.WithoutTopics, ",")))
	}
}
