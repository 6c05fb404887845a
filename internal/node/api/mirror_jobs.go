package api

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/node/change"
)

// MirrorJobs administers mirrors. Errors of type *wire.Error are for the client; package mirrorjob names two.
type MirrorJobs interface {
	// Start starts the one job that a question asks for, and returns its id.
	Start(q mirrorjob.Request) (job string, err error)
	// Poll returns a job's state once it has ended, or when ctx ends.
	Poll(ctx context.Context, job string) (mirrorjob.Response, error)
}

// mirrorJob answers chronik's tagged field of UpdateFeatures for mirrors.
func (c call) mirrorJob(ctx context.Context, q mirrorjob.Request) kmsg.Response {
	job, err := q.Job, error(nil)
	if job == "" {
		job, err = c.startMirrorJob(ctx, q)
	}
	var answer mirrorjob.Response
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, mirrorjob.PollWait)
		defer cancel()
		answer, err = c.h.MirrorJobs.Poll(ctx, job)
	}
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	resp.ErrorCode, resp.ErrorMessage = wireCode(err), errorMessage(err)
	if err == nil {
		answer.Put(resp)
	}
	return resp
}

// startMirrorJob records the request for a change rather than its outcome, since the job outlives the request. A check
// is recorded too, because it makes the node connect to an address of the client's choice.
func (c call) startMirrorJob(ctx context.Context, q mirrorjob.Request) (string, error) {
	verb, arguments := q.Verb()
	if verb == "" {
		return "", wire.Errorf(kerr.InvalidRequest, "the question is longer than %d bytes, or this release does not know it",
			mirrorjob.RequestBytesMax)
	}
	job, err := c.h.MirrorJobs.Start(q)
	tracker, ok := ctx.Value(trackerKey{}).(*changeTracker)
	if err != nil || !ok || verb == "status" || verb == "verify" || string(arguments["dry_run"]) == "true" {
		return job, err
	}
	details := []change.Detail{change.Text("command", verb)}
	for _, name := range slices.Sorted(maps.Keys(arguments)) {
		details = append(details, change.Text(name, string(arguments[name])))
	}
	tracker.record("Mirror command requested", changed, change.Mirror.Named(q.Mirror), details...)
	return job, nil
}
