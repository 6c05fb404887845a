package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
)

// BucketJobs is the client for a node's object store jobs: listing restore points, restoring the cluster, and verifying
// the bucket.
type BucketJobs struct {
	// Node must send every request to the same node, because a job exists only on the node that started it.
	Node kmsg.Requestor
	// Progress, if not nil, is called about twice a second.
	Progress func(bucketjob.Progress)
}

// RestorePoints lists restore points, by folder and then oldest first.
func (b BucketJobs) RestorePoints(ctx context.Context, l bucketjob.List) ([]bucketjob.Point, error) {
	a, err := b.run(ctx, bucketjob.Request{List: &l})
	return a.Points, err
}

// Restore restores the node's cluster, and returns when all partitions have leaders and are in sync. The restore
// continues on the node if ctx ends. After any error the call can be repeated, on any node.
func (b BucketJobs) Restore(ctx context.Context, r bucketjob.Restore) (*bucketjob.Restored, error) {
	a, err := b.run(ctx, bucketjob.Request{Restore: &r})
	if err == nil && a.Restored == nil {
		err = errNoBucketJobs
	}
	return a.Restored, err
}

// CancelRestore cancels a restore that has not committed any restored metadata yet.
func (b BucketJobs) CancelRestore(ctx context.Context) error {
	_, err := b.run(ctx, bucketjob.Request{Cancel: true})
	return err
}

// Verify checks the bucket against the metadata. Missing or damaged objects are reported in the result, not as an error.
func (b BucketJobs) Verify(ctx context.Context, v bucketjob.Verify) (*bucketjob.Verified, error) {
	a, err := b.run(ctx, bucketjob.Request{Verify: &v})
	if err == nil && a.Verified == nil {
		err = errNoBucketJobs
	}
	return a.Verified, err
}

// Accept makes the cluster use its configured store as it is now.
func (b BucketJobs) Accept(ctx context.Context, q bucketjob.Accept) (*bucketjob.Accepted, error) {
	a, err := b.run(ctx, bucketjob.Request{Accept: &q})
	if err == nil && a.Accepted == nil {
		err = errNoBucketJobs
	}
	return a.Accepted, err
}

const errNoBucketJobs NeedsChronik = "this command needs chronik's tiered storage, but the node runs Apache Kafka"

// run starts a job and polls until the job ends. The node delays each response (long polling), so the loop needs no sleep.
func (b BucketJobs) run(ctx context.Context, q bucketjob.Request) (bucketjob.Response, error) {
	if err := CheckRelease(ctx, b.Node); err != nil {
		return bucketjob.Response{}, err
	}
	for {
		resp, err := q.Encode().RequestWith(ctx, b.Node)
		if err != nil {
			return bucketjob.Response{}, fmt.Errorf("the node that runs the job has not answered; if it was restarted, run the command again (%w)", err)
		}
		a, answered := bucketjob.ParseResponse(resp)
		switch {
		case resp.ErrorCode != 0:
			return a, ResponseError(resp.ErrorCode, resp.ErrorMessage)
		case !answered:
			return a, errNoBucketJobs
		case a.Done:
			return a, nil
		case b.Progress != nil:
			b.Progress(a.Progress)
		}
		q = bucketjob.Request{Job: a.Job}
	}
}
