package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/tools/cli"
)

// uncheckedRestoreLevel is the newest metadata.version of release 0.4, whose restore neither checks objects nor writes an owner file.
const uncheckedRestoreLevel = 32

// checkRestoreRelease refuses the flags that the job's node would silently ignore, and says what such a node leaves out.
func checkRestoreRelease(ctx context.Context, env *cli.Env, r bucketjob.Restore) error {
	versions, err := runJob(ctx, env, func(jobs client.BucketJobs) (*kmsg.ApiVersionsResponse, error) {
		ask := kmsg.NewPtrApiVersionsRequest()
		ask.ClientSoftwareName, ask.ClientSoftwareVersion = "chronik", release.Version
		return ask.RequestWith(ctx, jobs.Node)
	})
	if err != nil || !slices.ContainsFunc(versions.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == survey.MetadataVersion && f.MaxVersion == uncheckedRestoreLevel
	}) {
		return err
	}
	if r.ReadAll || r.SkipDamaged || len(r.WithoutTopics) > 0 || r.KeepExpired || r.AllowLoss || r.TakeFrom != "" || r.DeleteOldPoints {
		return errors.New("the node runs an earlier release, which lacks --read-all, --skip-damaged, --without-topic, " +
			"--keep-expired, --allow-loss, --take-from and --delete-old-points: upgrade the nodes first")
	}
	env.Notef("The node runs an earlier release, which neither checks the objects nor replaces the owner file.")
	return nil
}
