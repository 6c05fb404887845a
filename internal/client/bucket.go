package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
)

// BucketJobs runs jobs with the object store on one node.
type BucketJobs struct {
	// Node must always reach the same node.
	Node kmsg.Requestor
	// Progress, if not nil, is called about twice a second.
	Progress func(bucketjob.Progress)
}

// RestorePoints lists restore points, by folder and then oldest first.
func (b BucketJobs) RestorePoints(ctx context.Context, l bucketjob.List) ([]bucketjob.Point, error) {
	a, err := b.run(ctx, bucketjob.Request{List: &l})
	return a.Points, err
}

// Restore restores the node's cluster, and returns when all partitions are led and in sync. The restore goes on if ctx
// ends. After any error it may be repeated, on any node.
func (b BucketJobs) Restore(ctx context.Context, r bucketjob.Restore) (*bucketjob.Restored, error) {
	a, err := b.run(ctx, bucketjob.Request{Restore: &r})
	if err == nil && a.Restored == nil {
		err = errNoBucketJobs
	}
	return a.Restored, err
}

// CancelRestore ends a restore that has not changed the metadata yet.
func (b BucketJobs) CancelRestore(ctx context.Context) error {
	_, err := b.run(ctx, bucketjob.Request{Cancel: true})
	return err
}

// Verify checks the bucket against the metadata. What it finds is no error.
func (b BucketJobs) Verify(ctx context.Context, v bucketjob.Verify) (*bucketjob.Verified, error) {
	a, err := b.run(ctx, bucketjob.Request{Verify: &v})
	if err == nil && a.Verified == nil {
		err = errNoBucketJobs
	}
	return a.Verified, err
}

var errNoBucketJobs = errors.New("this needs a chronik cluster with tiered storage, and the node has none: it is Kafka, or an older release")

// run starts a job and polls it. The node sets the pace, by delaying its answers.
func (b BucketJobs) run(ctx context.Context, q bucketjob.Request) (bucketjob.Response, error) {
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
