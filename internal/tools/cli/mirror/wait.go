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

// await asks for the status once or, if the question is for fresh ends, until the mirrors have caught up. If they
// cannot, it returns the status with the error.
func await(ctx context.Context, env *cli.Env, c mirrors.Client, q mirrorjob.Request) (all []mirrorjob.MirrorStatus, err error) {
	wait := q.Status.Fresh
	label := "asking the nodes"
	if wait {
		label = "copying offsets"
	}
	shown := env.Progress(label, 0)
	defer shown.Done()
	g, told := goals{}, ""
	var most int64
	err = cluster.Await(ctx, func() (done bool, err error) {
		result, err := mirrors.Result(ctx, c, q, func(a mirrorjob.Response) *mirrorjob.StatusResult { return a.Status })
		if err != nil {
			return true, err
		}
		all = result.Mirrors
		if !wait {
			return true, nil
		}
		left, done, err := g.left(all)
		most = max(most, left)
		shown.Set(most-left, most)
		for _, m := range all {
			if !done && len(m.Errors) > 0 && told == "" {
				told = m.Errors[0]
				env.Notef("Still waiting, although mirror %s has an error: %s", m.Name, told)
			}
		}
		return done, err
	})
	return all, err
}

// goals has the source's end of each partition as it was first seen, since a source that is written to has no last one.
type goals map[model.TopicPartition]model.Offset

// left returns how many offsets are still to be copied.
func (g goals) left(all []mirrorjob.MirrorStatus) (left int64, done bool, _ error) {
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
				if goal, seen := g[name]; !seen || p.SourceEnd < goal { // the source may truncate
					g[name] = p.SourceEnd
				}
				left += min(p.LagRecords, int64(max(g[name]-p.HighWatermark, 0)))
			}
		}
	}
	return left, done && left == 0, nil
}
