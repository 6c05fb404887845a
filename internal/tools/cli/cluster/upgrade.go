package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/tools/cli"
)

const upgradeDescription = `Raise metadata.version, by default to the highest level that the newest node supports.
That turns on the features of the new release. Run this command after a rolling upgrade. If some
nodes do not support the new level yet, the command names them and changes nothing.

This cannot be undone: older releases cannot read the data afterwards.`

// upgrade holds the flags of "chronik cluster upgrade", and is also its output.
type upgrade struct {
	From   int16 `json:"from"`
	To     int16 `json:"to"`
	DryRun bool  `json:"dry_run"`
}

func upgradeCommand(env *cli.Env) *cobra.Command {
	var u upgrade
	c := &cobra.Command{
		Use:     "upgrade",
		Short:   "Raise metadata.version, once all nodes run a new release",
		Long:    upgradeDescription,
		Example: "  chronik cluster upgrade --dry-run\n  chronik cluster upgrade --yes",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("to") && u.To < 1 {
				return cli.Usagef("--to must be more than 0")
			}
			if err := u.run(cmd.Context(), env); err != nil {
				return err
			}
			return env.Print(u, u.page)
		},
	}
	c.Flags().Int16Var(&u.To, "to", 0, "the `level` to raise it to")
	c.Flags().BoolVar(&u.DryRun, "dry-run", false, "only check that the cluster would accept it")
	return c
}

func (u *upgrade) run(ctx context.Context, env *cli.Env) error {
	c, s, err := Survey(ctx, env)
	if err != nil {
		return err
	}
	u.From = s.Features[client.MetadataVersion]
	u.To = cmp.Or(u.To, slices.MaxFunc(s.Nodes, func(a, b survey.Node) int { return cmp.Compare(a.VersionMax, b.VersionMax) }).VersionMax)
	switch {
	case u.From == 0:
		return errors.New("this cluster has no metadata.version")
	case u.To < u.From:
		return fmt.Errorf("metadata.version is %d, and cannot be lowered to %d", u.From, u.To)
	case u.To == u.From:
		return nil
	}
	if old := s.IDs(func(n survey.Node) bool { return n.VersionMax > 0 && n.VersionMax < u.To }); len(old) > 0 {
		return fmt.Errorf("these nodes do not support metadata.version %d, and need a newer release first: %s", u.To, survey.Some(old))
	}
	if err := u.updateFeatures(ctx, c, env.Timeout(), true); err != nil {
		return err
	}
	if u.DryRun {
		return nil
	}
	if err := env.Confirm(fmt.Sprintf("Raise metadata.version from %d to %d, for good?", u.From, u.To)); err != nil {
		return err
	}
	return u.updateFeatures(ctx, c, env.Timeout(), false)
}

// updateFeatures asks the cluster to raise metadata.version, or only to validate that.
func (u *upgrade) updateFeatures(ctx context.Context, c *client.Cluster, timeout time.Duration, validateOnly bool) error {
	ask := kmsg.NewPtrUpdateFeaturesRequest()
	ask.ValidateOnly, ask.TimeoutMillis = validateOnly, int32(min(timeout.Milliseconds(), math.MaxInt32))
	ask.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: client.MetadataVersion, MaxVersionLevel: u.To, UpgradeType: 1}}
	answer, err := ask.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	code, message := answer.ErrorCode, answer.ErrorMessage
	if code == 0 && len(answer.Results) > 0 {
		code, message = answer.Results[0].ErrorCode, answer.Results[0].ErrorMessage
	}
	return client.ResponseError(code, message)
}

func (u *upgrade) page(p *cli.Page) {
	switch {
	case u.From == u.To:
		p.Line("metadata.version is %d already.", u.To)
	case u.DryRun:
		p.Line("metadata.version can be raised from %d to %d.", u.From, u.To)
	default:
		p.Line("metadata.version is raised from %d to %d.", u.From, u.To)
	}
}
