package mirror

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/cluster"
)

// pollStatus requests the mirrors' status. With Status.Fresh, which --wait sets, it polls until the mirrors have caught
// up. If they cannot catch up, it returns the last status together with the error.
func pollStatus(ctx context.Context, env *cli.Env, c mirrors.Client, request mirrorjob.Request) (all []mirrorjob.MirrorStatus, err error) {
	wait := request.Status.Fresh
	label := "asking the nodes"
	if wait {
		label = "copying offsets"
	}
	shown := env.Progress(label, 0)
	defer shown.Done()
	targets := targetOffsets{}
	reportedError := ""
	var total int64
	err = cluster.Await(ctx, func() (done bool, err error) {
		result, err := mirrors.Result(ctx, c, request, func(a mirrorjob.Response) *mirrorjob.StatusResult { return a.Status })
		if err != nil {
			return true, err
		}
		all = result.Mirrors
		if !wait {
			return true, nil
		}
		left, done, err := targets.remaining(all)
		total = max(total, left)
		shown.Set(total-left, total)
		for _, m := range all {
			if !done && len(m.Errors) > 0 && reportedError == "" {
				reportedError = m.Errors[0]
				env.Notef("Still waiting, although mirror %s has an error: %s", m.Name, reportedError)
			}
		}
		return done, err
	})
	return all, err
}

// targetOffsets has each partition's end offset at the source when it was first seen. --wait waits for these offsets,
// since the current end keeps moving while producers run.
type targetOffsets map[model.TopicPartition]model.Offset

// remaining adds new partitions to the targets, and returns how many offsets are still to be copied. done is false
// while any partition's lag is unknown.
func (targets targetOffsets) remaining(all []mirrorjob.MirrorStatus) (left int64, done bool, _ error) {
	done = true
	for _, m := range all {
		switch s := mirrorjob.Summarize(m.Topics...); {
		case s.Halted > 0:
			return 0, false, fmt.Errorf("mirror %s cannot catch up, because it has halted partitions", m.Name)
		case m.Spec.Paused && s.Following > 0:
			return 0, false, fmt.Errorf("mirror %[1]s cannot catch up, because it is paused; run chronik mirror resume %[1]s", m.Name)
		}
		for _, t := range m.Topics {
			if t.Phase != model.MirrorFollowing.String() {
				continue
			}
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Name, Partition: p.Partition}
				if p.LagRecords < 0 || p.SourceEnd < 0 {
					done = false
					continue
				}
				if goal, seen := targets[name]; !seen || p.SourceEnd < goal { // the source may truncate
					targets[name] = p.SourceEnd
				}
				left += min(p.LagRecords, int64(max(targets[name]-p.HighWatermark, 0)))
			}
		}
	}
	return left, done && left == 0, nil
}
