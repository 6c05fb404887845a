package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/tools/cli"
)

const restoreDescription = `Restore a lost cluster from its object store into this cluster: topics with their ids,
offsets and settings, consumer group offsets, transactions, ACLs, quotas and users, all as of
one restore point. To restore a backup from a directory, see chronik restore.

A restore point is a description of the whole cluster at one moment, which a cluster with tiered
storage keeps writing to its object store. Each cluster writes to a folder of its own below its
remote.storage.url.

This cluster must have no records, and all its nodes must be up. The nodes read the URL with their
own endpoint and credentials. You need ALTER on the cluster.

The command first checks that every object of the restore point exists in full size. If records are
missing, the command names them and fails; --skip-damaged restores the rest. If the store refuses to
serve one topic's objects, --without-topic leaves that topic out.

The command then prints what will be lost, and on a terminal asks before it goes on. Some losses
also need --accept. Examples are a partition that was offline when the restore point was written,
and a topic whose records have all expired. If this cluster's default retention is shorter than the
lost cluster's, the restored topics get the old retention as their own setting.

The command returns when all partitions have leaders and are in sync. Ctrl+C does not stop the
restore. To resume after an interruption or a failure, run the same command again.

After the restore, old records stay in the lost cluster's folder, and retention does not delete
them. --take-over makes this cluster the owner of that folder, so that retention applies there. You
can add the flag now, or run the command again later. A take-over locks the lost cluster out for
good, and reads all records back to check them. The old restore points stay for the lost cluster's
remote.restore.retention.ms. --delete-old-points deletes them sooner, which makes room in a full
store.

Taking over is a preview: it is tested and will keep working, but rehearse it on a copy first.`

// timeLayout shows restore points with milliseconds, so that --at can select any of them.
const timeLayout = "2006-01-02T15:04:05.000Z07:00"

func restoreCommand(env *cli.Env) *cobra.Command {
	var r bucketjob.Restore
	var at string
	var list, cancel bool
	c := &cobra.Command{
		Use: "restore --from URL", Short: "Restore a lost cluster from its object store", Long: restoreDescription,
		Example: `  chronik cluster restore --from $URL --list
  chronik cluster restore --from $URL --dry-run
  chronik cluster restore --from $URL --without-topic clicks --dry-run
  chronik cluster restore --from $URL
  chronik cluster restore --from $URL --take-over --yes
  chronik cluster restore --from $URL --delete-old-points --dry-run`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if r.From == "" && !cancel {
				return cli.Usagef("--from needs the remote.storage.url of the lost cluster")
			}
			r.TakeOver = r.TakeOver || r.DeleteOldPoints
			if !r.TakeOver && r.TakeFrom != "" {
				return cli.Usagef("--take-from needs --take-over")
			}
			if cmd.Flags().Changed("at") {
				now := time.Now()
				if r.At, err = position.ParsePastTime(strings.TrimPrefix(at, "@"), now); err != nil {
					return cli.Usagef("--at: %v", err)
				}
				env.Notef("Looking for the last restore point up to %s.", position.DescribeTime(r.At, now))
			}
			switch ctx := cmd.Context(); {
			case cancel:
				return cancelRestore(ctx, env)
			case list:
				return listPoints(ctx, env, bucketjob.List{From: r.From, Folder: r.Folder})
			default:
				return restore(ctx, env, r)
			}
		},
	}
	f := c.Flags()
	f.StringVar(&r.From, "from", "", "the lost cluster's remote.storage.url, which may be this cluster's too")
	f.StringVar(&r.Folder, "folder", "", "`name` of the lost cluster's folder, if the URL has several")
	f.StringVar(&at, "at", "", "restore the last point up to this `time`, such as 2026-12-18T10:00 or -1h (default: the newest)")
	f.BoolVar(&r.TakeOver, "take-over", false, "become the owner of the lost cluster's folder, and delete there (preview)")
	f.StringVar(&r.TakeFrom, "take-from", "",
		"with --take-over, if a cluster that is now gone took over earlier: the `folder` of that cluster")
	f.BoolVar(&r.DeleteOldPoints, "delete-old-points", false, "take over, and delete the lost cluster's restore points before they expire")
	f.StringArrayVar((*[]string)(&r.Accept), "accept", nil,
		"accept a listed loss, as `KIND:NAME` or a whole KIND, such as partition:orders-0; may be repeated")
	f.BoolVar(&r.AllowLoss, "allow-loss", false, "accept every loss that the command lists")
	f.BoolVar(&r.WithoutUsers, "without-users", false, "do not restore users, if their remote.restore.secret.key is lost")
	f.StringSliceVar(&r.WithoutTopics, "without-topic", nil, "neither check nor restore this `topic`; may be repeated")
	f.BoolVar(&r.ReadAll, "read-all", false, "first download every byte, and verify its checksum")
	f.BoolVar(&r.SkipDamaged, "skip-damaged", false, "restore all that is intact, even if some records cannot be read")
	f.BoolVar(&r.KeepExpired, "keep-expired", false, "turn off the retention of topics in which it would delete records within an hour")
	f.BoolVar(&r.DryRun, "dry-run", false, "only show what would be restored, and what would not")
	f.BoolVar(&list, "list", false, "only list the restore points")
	f.BoolVar(&cancel, "cancel", false, "cancel a restore that has not created anything yet")
	for _, other := range []string{
		"at", "take-over", "delete-old-points", "without-users", "without-topic", "read-all", "skip-damaged", "keep-expired", "dry-run",
	} {
		c.MarkFlagsMutuallyExclusive("list", "cancel", other)
	}
	return c
}

// runJob connects to the cluster, calls do with a job client, and displays the job's progress. It always uses the node
// with the lowest id, so that a repeated command finds its running job.
func runJob[R any](ctx context.Context, env *cli.Env, do func(client.BucketJobs) (R, error)) (none R, _ error) {
	c, err := env.Connect(ctx)
	if err != nil {
		return none, err
	}
	brokers, err := c.ListBrokers(ctx)
	if err != nil {
		return none, err
	}
	if len(brokers) == 0 {
		return none, errors.New("no broker is available")
	}
	steps := env.Steps("waiting for the node")
	defer steps.Done()
	return do(client.BucketJobs{Node: c.Broker(slices.Min(brokers.NodeIDs())), Progress: func(p bucketjob.Progress) {
		steps.Show(p.Step, p.Done, p.Total)
	}})
}

func listPoints(ctx context.Context, env *cli.Env, l bucketjob.List) error {
	points, err := runJob(ctx, env, func(jobs client.BucketJobs) ([]bucketjob.Point, error) {
		return jobs.RestorePoints(ctx, l)
	})
	if err != nil {
		return err
	}
	return env.Print(append([]bucketjob.Point{}, points...), func(p *cli.Page) {
		rows := p.Table("folder", "time", "age")
		for _, point := range points {
			rows.Row(point.Folder, point.Time.Format(timeLayout), age(point.Time))
		}
	})
}

func age(t time.Time) time.Duration { return max(time.Since(t), 0).Round(time.Second) }

func cancelRestore(ctx context.Context, env *cli.Env) error {
	_, err := runJob(ctx, env, func(jobs client.BucketJobs) (struct{}, error) { return struct{}{}, jobs.CancelRestore(ctx) })
	if err != nil {
		return err
	}
	return env.Print(map[string]bool{"cancelled": true}, func(p *cli.Page) { p.Line("The restore is cancelled.") })
}

// restore runs a restore and prints the result. It makes a dry run first if it has to ask. Without --take-over it asks only on a
// terminal, since nothing is deleted then.
func restore(ctx context.Context, env *cli.Env, r bucketjob.Restore) error {
	run := func(r bucketjob.Restore) (*bucketjob.Restored, error) {
		return runJob(ctx, env, func(jobs client.BucketJobs) (*bucketjob.Restored, error) { return jobs.Restore(ctx, r) })
	}
	if !r.DryRun && (r.TakeOver || cli.IsTerminal(env.In)) {
		trial := r
		trial.DryRun, trial.ReadAll = true, false
		plan, err := run(trial)
		if err == nil {
			err = confirmRestore(env, plan, r)
		}
		if err != nil {
			return err
		}
		if r.TakeOver && !plan.Already {
			r.Folder = plan.Point.Folder
		}
	}
	done, err := run(r)
	if ctx.Err() != nil && !r.DryRun {
		return fmt.Errorf("%w. The restore goes on: run this command again to follow it, or with --cancel to end it", ctx.Err())
	}
	if err != nil {
		return err
	}
	if err := env.Print(done, func(p *cli.Page) { restoredPage(p, done) }); err != nil || done.Refusal == "" {
		return err
	}
	return errors.New(done.Refusal)
}

func confirmRestore(env *cli.Env, plan *bucketjob.Restored, r bucketjob.Restore) error {
	folders := cmp.Or(strings.Join(plan.Fenced, " and "), plan.Point.Folder)
	switch {
	case plan.Refusal != "":
		return errors.New(plan.Refusal)
	case r.DeleteOldPoints:
		return env.ConfirmLoss(plan.Account, fmt.Sprintf("Delete the restore points of folder %s for good, and lock its cluster out?", folders), plan.Notes...)
	case r.TakeOver:
		return env.ConfirmLoss(plan.Account, fmt.Sprintf("Take over folder %s, and lock its cluster out for good?", folders), plan.Notes...)
	case plan.Already:
		return nil
	}
	return env.ConfirmLoss(plan.Account, fmt.Sprintf("Restore the point of %s, %s ago?", plan.Point.Time.Format(timeLayout), age(plan.Point.Time)))
}

func restoredPage(p *cli.Page, r *bucketjob.Restored) {
	p.Field("Cluster", r.ClusterID)
	p.Field("Folder", r.Point.Folder)
	p.Field("Restore point", fmt.Sprintf("%s, %s ago", r.Point.Time.Format(timeLayout), age(r.Point.Time)))
	if len(r.Fenced) > 0 {
		p.Field("Take-over of", strings.Join(r.Fenced, ", "))
	}
	if !r.Already {
		p.Field("Besides topics", fmt.Sprintf("settings: %d, ACLs: %d, quotas: %d, users: %d",
			r.Settings, r.ACLs, r.Quotas, r.Users))
		if r.ReadAll {
			p.Field("Objects checked", fmt.Sprintf("%d, with all checksums", r.Checked))
		} else if r.Checked > 0 {
			p.Field("Objects checked", fmt.Sprintf("%d, for existence and size; --read-all also checks their contents", r.Checked))
		}
		rows := p.Table("topic", "partitions", "replicas", "records", "offsets", "missing-at-point")
		for _, t := range r.Topics {
			records := cli.Warn(string(t.Records))
			if t.Records == bucketjob.AllRecords {
				records = cli.Good(string(t.Records))
			}
			var missing any = t.LostOffsets
			if t.LostUnknown {
				missing = loss.AtLeast(t.LostOffsets).String()
			}
			rows.Row(t.Name, t.Partitions, t.ReplicationFactor, records, t.Offsets, missing)
		}
	}
	p.Account(r.Account)
	for _, topic := range r.WithoutTopics {
		p.Line("%s topic %s, with all its records", cli.Warn("Left out:"), topic)
	}
	for _, note := range r.Notes {
		p.Line("%s", note)
	}
	switch {
	case r.DryRun:
		p.Line("This was a dry run: nothing has changed.")
	case r.Already && r.TakenOver:
		p.Line("The cluster is restored from this point, and has taken the folder over.")
	case r.Already && len(r.Lost) > 0:
		p.Line("%s", cli.Warn("The cluster is restored from this point already, without the lost offsets."))
	case r.Already:
		p.Line("The cluster is restored from this point already.")
	case len(r.Lost) > 0:
		p.Line("%s", cli.Warn("The cluster is restored without the lost offsets: all partitions are led and in sync."))
	case len(r.WithoutTopics) > 0:
		p.Line("%s", cli.Warn("The cluster is restored without the topics that were left out: all partitions are led and in sync."))
	case len(r.Account.Exceptions()) > 0:
		p.Line("%s", cli.Warn("The cluster is restored with the losses above: all partitions are led and in sync."))
	default:
		p.Line("%s", cli.Good("The cluster is restored: all partitions are led and in sync."))
	}
}
