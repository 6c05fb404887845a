package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const configDescription = `Show and alter broker settings at run time (dynamic configs). Each value has one of these
origins, in order of precedence:

  node     set with --node
  cluster  set without --node, for all nodes
  static   given at the node's start by a flag, a variable or a file, or derived from those
  default  not set anywhere; some defaults follow the node's memory, disks or peers

Nodes with the same value share a row. Secrets are never shown.`

// configScope is the set of nodes that a config subcommand applies to.
type configScope struct {
	env  *cli.Env
	flag string // --node

	cluster *client.Cluster
	only    []int32 // the node of --node, if any
	nodes   []int32 // that one, or all that are up
}

func configCommand(env *cli.Env) *cobra.Command {
	s, all := &configScope{env: env}, false
	c := &cobra.Command{Use: "config", Short: "Show and alter the settings of brokers", Long: configDescription}
	c.PersistentFlags().StringVar(&s.flag, "node", "", "apply only to the node with this `id`")
	cli.CompleteFlag(c, "node", CompleteNodes(env))
	list := &cobra.Command{
		Use: "list [TEXT]", Short: "List the settings that are not defaults, or all with TEXT in their names",
		Example: "  chronik cluster config list\n  chronik cluster config list retention",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: s.run(func(ctx context.Context, args []string) error { return s.list(ctx, strings.Join(args, ""), all) }),
	}
	list.Flags().BoolVarP(&all, "all", "a", false, "list the defaults too")
	c.AddCommand(list, &cobra.Command{
		Use: "get NAME...", Short: "Show settings, their origins, and the values that they override",
		Example: "  chronik cluster config get log.retention.ms",
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: s.complete(false, ""), RunE: s.run(s.get),
	}, &cobra.Command{
		Use: "set NAME=VALUE...", Short: "Set dynamic settings for all nodes or for one, atomically",
		Example: "  chronik cluster config set log.retention.ms=604800000",
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: s.complete(true, "="),
		RunE: s.run(func(ctx context.Context, args []string) error {
			values, err := cli.ParseSettings(args)
			if err != nil {
				return err
			}
			return s.alter(ctx, values)
		}),
	}, &cobra.Command{
		Use: "unset NAME...", Short: "Remove dynamic settings",
		Example: "  chronik cluster config unset log.retention.ms",
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: s.complete(true, ""),
		RunE: s.run(func(ctx context.Context, names []string) error {
			values := make(map[string]*string)
			for _, name := range names {
				values[name] = nil
			}
			return s.alter(ctx, values)
		}),
	})
	return c
}

// run returns a RunE that parses --node, connects, and calls do.
func (s *configScope) run(do func(context.Context, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("node") { // an empty --node must not mean all nodes
			id, err := ParseNode(s.flag)
			if err != nil {
				return err
			}
			s.only = []int32{id}
		}
		if err := s.open(cmd.Context()); err != nil {
			return err
		}
		return do(cmd.Context(), args)
	}
}

// open connects to the cluster and fills in nodes.
func (s *configScope) open(ctx context.Context) (err error) {
	if s.cluster, err = s.env.Connect(ctx); err != nil {
		return err
	}
	metadata, err := s.cluster.BrokerMetadata(ctx)
	s.nodes = metadata.Brokers.NodeIDs()
	if err != nil || s.only == nil {
		return err
	}
	if !slices.Contains(s.nodes, s.only[0]) {
		return fmt.Errorf("--node: node %d is not up; these are: %s", s.only[0], survey.Some(s.nodes))
	}
	s.nodes = s.only
	return nil
}

// complete returns a completion of setting names, each followed by suffix. If alterable is set, it omits read-only settings.
func (s *configScope) complete(alterable bool, suffix string) cobra.CompletionFunc {
	names := s.env.Complete(func(ctx context.Context, _ *client.Cluster) (names []string, _ error) {
		if err := s.open(ctx); err != nil {
			return nil, err
		}
		rows, err := s.describe(ctx)
		for _, r := range rows {
			if !alterable || !r.ReadOnly {
				names = append(names, r.Name+suffix)
			}
		}
		return slices.Compact(names), err
	})
	return func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		words, directive := names(cmd, args, prefix)
		if suffix != "" {
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		return words, directive
	}
}

func (s *configScope) list(ctx context.Context, text string, all bool) error {
	rows, err := s.describe(ctx)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r configs.Setting) bool {
		return !strings.Contains(r.Name, text) || r.Origin == configs.Default && text == "" && !all
	})
	return s.env.Print(rows, rows.page)
}

func (s *configScope) get(ctx context.Context, names []string) error {
	rows, err := s.describe(ctx)
	if err = cmp.Or(err, rows.checkKnown(names...)); err != nil {
		return err
	}
	asked := rows.named(names...)
	if err := s.env.Print(asked, asked.page); err != nil || !rows.areChroniks() {
		return err
	}
	for _, note := range asked.openDefaults() {
		s.env.Notef("%s", note)
	}
	return nil
}

// alter sets the values, unsets those that are nil, and then prints the values in effect.
func (s *configScope) alter(ctx context.Context, values map[string]*string) error {
	before, err := s.describe(ctx)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(values))
	var changes []kadm.AlterConfig
	for _, name := range names {
		change := kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: values[name]}
		if change.Value == nil {
			change.Op = kadm.DeleteConfig
			if err := before.checkUnset(name); err != nil {
				return err
			}
		}
		changes = append(changes, change)
	}
	answers, err := s.cluster.AlterBrokerConfigs(ctx, changes, s.only...)
	for _, a := range answers {
		err = cmp.Or(err, client.Explain(a.Err, a.ErrMessage))
	}
	if err != nil {
		return err
	}
	s.env.NoteRetention(values)
	altered := configs.Cluster
	if s.only != nil {
		altered = configs.Node
	}
	// Wait until all nodes show the change, but not for long: a node that normalizes the value never shows the same text.
	var rows settingRows
	began := time.Now()
	err = Await(ctx, func() (bool, error) {
		all, err := s.describe(ctx)
		rows = all.named(names...)
		return time.Since(began) > 2*time.Second ||
			!slices.ContainsFunc(rows, func(r configs.Setting) bool { return !r.Has(altered, values[r.Name]) }), err
	})
	if err != nil {
		return fmt.Errorf("the change is made, but cannot be shown: %w", err)
	}
	for _, name := range names {
		if len(rows.named(name)) == 0 {
			s.env.Notef("%s is unset; the nodes do not know this setting.", name)
		}
	}
	for _, r := range rows {
		if r.Origin == configs.Node && altered == configs.Cluster {
			s.env.Notef("Node %d keeps its own value until: %s",
				r.Nodes[0], s.env.Suggest(printable.Command("chronik cluster config unset %s --node %d", r.Name, r.Nodes[0])))
		}
	}
	return s.env.Print(rows, rows.page)
}

// describe asks each node for all its settings.
func (s *configScope) describe(ctx context.Context) (settingRows, error) {
	var answers [][]configs.Setting
	for _, node := range s.nodes {
		answer, err := configs.Ask(ctx, s.cluster, node, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(node),
		})
		if err != nil {
			return nil, fmt.Errorf("ask node %d for its settings: %w", node, err)
		}
		answers = append(answers, answer)
	}
	return configs.Merge(answers...), nil
}
