package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

const acceptDescription = `Make the cluster use the object store at remote.storage.url as that store is now. A cluster stops
using a store that it does not recognize as its own. Run this command after one of these events:
  - the bucket was moved, or replaced by an empty one
  - the owner file was lost, which is the object by which a cluster recognizes its folder
  - a copy of this cluster has used the store
The nodes then upload again what the store lacks, and write a new restore point.

The command first checks that every object exists. If records are neither in the store nor on a
disk, the command names them and refuses. It cannot take back a folder that a restored cluster has
taken over. You need ALTER on the cluster.`

func storeCommand(env *cli.Env) *cobra.Command {
	var q bucketjob.Accept
	accept := &cobra.Command{
		Use: "accept", Short: "Use a moved, replaced or empty object store", Long: acceptDescription,
		Example: "  chronik cluster store accept --dry-run\n  chronik cluster store accept --yes",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return acceptStore(cmd.Context(), env, q) },
	}
	f := accept.Flags()
	f.BoolVar(&q.DryRun, "dry-run", false, "only show what the store lacks")
	f.BoolVar(&q.AllowLoss, "allow-loss", false, "give up the records that neither the store nor a disk has")
	f.BoolVar(&q.DiscardOtherPoints, "discard-other-points", false, "delete what a copy of this cluster has written to its folder")
	c := &cobra.Command{Use: "store", Short: "Change the object store"}
	c.AddCommand(accept)
	return c
}

// acceptStore makes a dry run first, so that the question can say what is lost.
func acceptStore(ctx context.Context, env *cli.Env, q bucketjob.Accept) error {
	run := func(q bucketjob.Accept) (*bucketjob.Accepted, error) {
		return runJob(ctx, env, func(jobs client.BucketJobs) (*bucketjob.Accepted, error) { return jobs.Accept(ctx, q) })
	}
	trial := q
	trial.DryRun = true
	a, err := run(trial)
	if err == nil && !q.DryRun {
		question := fmt.Sprintf("Accept the store %s? No copy of this cluster may use it.", a.URL)
		q.AllowLoss = a.LostOffsets > 0
		if q.AllowLoss {
			question += fmt.Sprintf(" %d offsets are given up.", a.LostOffsets)
		}
		if err = env.ConfirmLoss(a.Account, question, a.Notes...); err == nil {
			a, err = run(q)
		}
	}
	if err != nil {
		return err
	}
	return env.Print(a, func(p *cli.Page) { acceptedPage(p, a) })
}

func acceptedPage(p *cli.Page, a *bucketjob.Accepted) {
	p.Field("Store", a.URL)
	p.Field("Folder", a.Folder)
	p.Field("Partitions", fmt.Sprintf("%d with all objects, %d incomplete", a.Intact, a.Incomplete))
	p.Field("Lost offsets", a.LostOffsets)
	p.Account(a.Account)
	for _, note := range a.Notes {
		p.Line("%s", note)
	}
	switch {
	case a.DryRun:
		p.Line("This was a dry run: nothing has changed.")
	case a.Incomplete > 0:
		p.Line("The store is accepted. The nodes copy again what they have: chronik cluster verify shows when that is done.")
	default:
		p.Line("%s", cli.Good("The store is accepted."))
	}
}
