package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/cli"
)

var quotaNames = [...]string{
	"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate",
}

func quotaCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "quota", Short: "Manage client quotas: throughput limits for users, client ids and IPs"}
	var assignments []string
	for _, name := range quotaNames {
		assignments = append(assignments, name+"=")
	}
	c.AddCommand(onQuotas(env, setQuotas, &cobra.Command{
		Use:   "set NAME=VALUE...",
		Short: "Set quotas",
		Long: `Set quotas for a user, a client id, both together, or an IP address. Quotas apply per broker.

  producer_byte_rate, consumer_byte_rate   throughput in bytes per second, such as 1048576 or 1MiB
  request_percentage                       percentage of one thread's time
  controller_mutation_rate                 partitions created or deleted per second
  connection_creation_rate                 connections per second, for IP addresses only`,
		Example: `  chronik quota set --user alice producer_byte_rate=10MiB
  chronik quota set --default-ip connection_creation_rate=100`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(assignments, cobra.ShellCompDirectiveNoFileComp|cobra.ShellCompDirectiveNoSpace),
	}), onQuotas(env, listQuotas, &cobra.Command{
		Use:     "list",
		Short:   "List the quotas that match the flags, or all",
		Example: "  chronik quota list --user alice",
		Args:    cobra.NoArgs,
	}), onQuotas(env, deleteQuotas, &cobra.Command{
		Use:       "delete [NAME...]",
		Short:     "Delete some or all quotas of a user, client or address",
		Example:   "  chronik quota delete --user alice producer_byte_rate",
		Args:      cobra.OnlyValidArgs,
		ValidArgs: quotaNames[:],
	}))
	return c
}

// onQuotas completes a quota subcommand: it adds the flags that name an entity, runs act and prints the resulting quotas.
func onQuotas(
	env *cli.Env, act func(context.Context, *cli.Env, access.Entity, []string) ([]access.Quota, error), c *cobra.Command,
) *cobra.Command {
	parts := make(access.Entity, len(access.EntityTypes))
	for i, t := range access.EntityTypes {
		parts[i].Type = t
		c.Flags().StringVar(&parts[i].Name, t, "", "the `"+t+"` that the quotas are for")
		c.Flags().BoolVar(&parts[i].Default, "default-"+t, false, "each "+t+" without quotas of its own")
		c.MarkFlagsMutuallyExclusive(t, "default-"+t)
	}
	cli.CompleteFlag(c, "user", completeUsers(env))
	c.RunE = func(cmd *cobra.Command, args []string) error {
		named := slices.DeleteFunc(parts, func(p access.EntityPart) bool { return !p.Default && !cmd.Flags().Changed(p.Type) })
		all, err := act(cmd.Context(), env, named, args)
		if err != nil {
			return err
		}
		return env.Print(append([]access.Quota{}, all...), func(p *cli.Page) {
			rows := table(p, cmd, "entity", "quota", "value")
			for _, q := range all {
				rows.Row(q.Entity, q.Name, units.Explain(q.Name, strconv.FormatFloat(q.Value, 'f', -1, 64)))
			}
		})
	}
	return c
}

func required(e access.Entity) error {
	if len(e) == 0 {
		return cli.Usagef("say whose quotas: give --user, --client-id, --ip, or one of their defaults")
	}
	return nil
}

// parseQuota parses the value of a quota.
func parseQuota(name, text string) (float64, error) {
	if !slices.Contains(quotaNames[:], name) {
		return 0, cli.Usagef("%s is none of %s", name, strings.Join(quotaNames[:], ", "))
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || value <= 0 || math.IsNaN(value) || math.IsInf(value, 0) {
		return 0, cli.Usagef("%s=%s: write a number above 0; only byte rates have units", name, text)
	}
	return value, nil
}

func setQuotas(ctx context.Context, env *cli.Env, e access.Entity, args []string) (all []access.Quota, _ error) {
	given, err := cli.ParseSettings(args)
	if err = errors.Join(err, required(e)); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		value, err := parseQuota(name, *given[name])
		if err != nil {
			return nil, err
		}
		all = append(all, access.Quota{Entity: e, Name: name, Value: value})
	}
	return all, alterQuotas(ctx, env, all, false)
}

func deleteQuotas(ctx context.Context, env *cli.Env, e access.Entity, names []string) ([]access.Quota, error) {
	if err := required(e); err != nil {
		return nil, err
	}
	all, err := listQuotas(ctx, env, e, names)
	// The list also includes more specific entities, such as the user together with a client id.
	if all = slices.DeleteFunc(all, func(q access.Quota) bool { return len(q.Entity) != len(e) }); len(all) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("%s has no such quota; see chronik quota list", e))
	}
	return all, alterQuotas(ctx, env, all, true)
}

func alterQuotas(ctx context.Context, env *cli.Env, all []access.Quota, remove bool) error {
	c, err := env.Connect(ctx)
	if err != nil {
		return err
	}
	return access.QuotaChange{Quotas: all, Remove: remove}.Send(ctx, c)
}

// listQuotas returns the entity's quotas with the given names, or all of them if names is empty.
func listQuotas(ctx context.Context, env *cli.Env, e access.Entity, names []string) ([]access.Quota, error) {
	c, err := env.Connect(ctx)
	if err != nil {
		return nil, err
	}
	all, err := access.FindQuotas(ctx, c, e)
	return slices.DeleteFunc(all, func(q access.Quota) bool { return len(names) > 0 && !slices.Contains(names, q.Name) }), err
}
