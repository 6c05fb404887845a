// Package backup has `chronik backup` and `chronik restore`. They speak only Kafka's protocol;
// package archive has the files. A restore has a few goroutines, which end with it.
package backup

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/cli/backup/archive"
)

// Commands are backup and restore.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{backupCommand(env), restoreCommand(env)}
}

func backupCommand(env *cli.Env) *cobra.Command {
	s := saving{env: env}
	cmd := &cobra.Command{
		Use: "backup DIRECTORY [TOPIC...]", Short: "Save topics with their records, settings and groups' offsets",
		Long: `Saves the topics that are named, or all but the internal ones, to a new or empty directory.
It has the records that were committed when it began. Clients may go on meanwhile.
Users, ACLs, quotas and the state of share groups are not saved.`,
		Example: "  chronik backup monday\n  chronik backup only-orders orders --rate 20",
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: afterDirectory(env.CompleteTopics),
		RunE: func(cmd *cobra.Command, args []string) error {
			s.dir = archive.Dir(args[0])
			return s.run(cmd.Context(), args[1:])
		},
	}
	cmd.Flags().BoolVar(&s.noGroups, "no-groups", false, "leave out the offsets of groups")
	cmd.Flags().Uint32Var(&s.mibPerSecond, "rate", 100, "read at most so many `MiB` a second; 0 is no limit")
	return cmd
}

func restoreCommand(env *cli.Env) *cobra.Command {
	r := restoration{env: env}
	cmd := &cobra.Command{
		Use: "restore DIRECTORY [TOPIC...]", Short: "Create topics and groups' offsets from a backup",
		Long: `Checks a backup, and creates its topics, or those that are named. It overwrites nothing:
it changes nothing if a topic exists, or if one of its groups has members or offsets for it.

Records keep their partitions, order and times. Their offsets begin at 0 and have no gaps.
Each group gets the offset of the record that it would have read next.`,
		Example: `  chronik restore monday --verify
  chronik restore monday orders --rename orders=orders-monday -c retention.ms=-1`,
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: afterDirectory(completeSaved),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.dir = archive.Dir(args[0])
			return r.run(cmd.Context(), args[1:])
		},
	}
	f := cmd.Flags()
	f.BoolVar(&r.verifyOnly, "verify", false, "only check the backup's files; this needs no cluster")
	f.BoolVar(&r.dryRun, "dry-run", false, "check the backup and the cluster, and change nothing")
	f.BoolVar(&r.noGroups, "no-groups", false, "leave out the offsets of groups")
	f.StringToStringVar(&r.renames, "rename", nil, "give topics other names, as `old=new,...`")
	f.Int16VarP(&r.replicas, "replicas", "r", 0, "`number` of replicas (default: as saved)")
	f.StringArrayVarP(&r.set, "config", "c", nil, "a setting for all topics, as `name=value`; may be repeated")
	f.StringSliceVar(&r.unset, "unset", nil, "`name,...` of saved settings to leave out")
	cmd.MarkFlagsMutuallyExclusive("verify", "dry-run")
	return cmd
}

func afterDirectory(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 0 {
			return nil, cobra.ShellCompDirectiveFilterDirs
		}
		return complete(cmd, args, prefix)
	}
}

func completeSaved(_ *cobra.Command, args []string, prefix string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
	m, _ := archive.Dir(args[0]).Manifest() // a shell has no place for errors
	legal := regexp.MustCompile(`^[\w.-]+$`)
	for _, t := range m.Topics {
		if strings.HasPrefix(t.Name, prefix) && legal.MatchString(t.Name) {
			names = append(names, t.Name)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
