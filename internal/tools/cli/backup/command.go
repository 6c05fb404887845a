// Package backup implements "chronik backup" and "chronik restore", using the Kafka protocol and, for users' keys, a tagged
// field. Package archive defines the files. The goroutines of a command end before it returns.
package backup

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// Commands returns the two commands.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{backupCommand(env), restoreCommand(env)}
}

func backupCommand(env *cli.Env) *cobra.Command {
	var o Options
	cmd := &cobra.Command{
		Use: "backup DIRECTORY [TOPIC...]", Short: "Back up topics with their records, settings and consumer group offsets",
		Long: `Save the named topics, or all topics except the internal ones, to a new or empty directory.
Producers and consumers can keep running.

The backup has every record that was committed when the command began, only complete transactions,
and the consumer groups' offsets that match those records. If the command cannot find such a
consistent state within --wait, it fails. The backup also has the positions of share groups, the
settings of groups, and all schemas of the cluster's registry. The command lists anything else that
the cluster holds and the backup lacks.

Users, ACLs and quotas are saved only with --users, --acls and --quotas. --users needs the login of a
super user. Keep such a backup secret, because its keys let an attacker guess passwords. From Apache
Kafka, --users saves only the users' names.`,
		Example: `  chronik backup monday
  chronik backup only-orders orders --rate 20
  chronik backup everything --users --acls --quotas`,
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: afterDirectory(env.CompleteTopics),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.check(args[1:]); err != nil {
				return err
			}
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			o.Topics = args[1:]
			manifest, err := Save(cmd.Context(), env, cluster, archive.Dir(args[0]), o)
			if err != nil {
				return err
			}
			result := summary{Directory: args[0], Status: "saved", Time: manifest.Time, Topics: []topicSummary{}}
			result.Account = leftBehind(*manifest.Unsaved, loss.Holdings{}, *manifest.Unsaved, o.Parts, o.NoGroups)
			if manifest.Access != nil {
				access, err := archive.Dir(args[0]).ReadAccess(*manifest.Access)
				if err != nil {
					return err
				}
				result.count(access)
			}
			if manifest.Schemas != nil {
				result.Schemas = &manifest.Schemas.Versions
			}
			for _, t := range manifest.Topics {
				result.Topics = append(result.Topics, summaryOf(t))
			}
			return env.Print(result, result.page)
		},
	}
	o.addFlags(cmd, "save")
	cmd.Flags().BoolVar(&o.NoGroups, "no-groups", false, "leave out the offsets and settings of groups")
	cmd.Flags().Uint32Var(&o.MiBPerSecond, "rate", 100, "limit the read throughput, in `MiB` per second; 0 is no limit")
	cmd.Flags().DurationVar(&o.Wait, "wait", defaultWait, "fail if no consistent state of all partitions is found within this `duration`")
	return cmd
}

func restoreCommand(env *cli.Env) *cobra.Command {
	r := restorer{env: env}
	cmd := &cobra.Command{
		Use: "restore DIRECTORY [TOPIC...]", Short: "Restore topics and consumer group offsets from a backup",
		Long: `Verify a backup, and restore all its topics, or only the named topics. Nothing is overwritten. The
command changes nothing in any of these cases:
  - one of the topics already exists
  - a group in the backup has members, or has offsets for one of the topics
  - a schema's id already belongs to another schema in the cluster

Records keep their partitions, order and timestamps, but get new offsets, from 0 and without gaps.
Each consumer group resumes at the record that it would have consumed next. Each share group resumes
at its oldest unfinished record. A share group that has members is listed, and left unchanged.

Schemas come back with their ids. If you name topics, only the schemas that those topics need are
restored. Users, ACLs and quotas are restored only with --users, --acls and --quotas, and existing
ones stay as they are.

The command lists what will not be restored or kept, and on a terminal asks before it goes on. A
script needs --yes only if retention would delete restored records at its next check.`,
		Example: `  chronik restore monday --verify
  chronik restore monday orders --rename orders=orders-monday -c retention.ms=-1`,
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: afterDirectory(completeSaved),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.dir = archive.Dir(args[0])
			return r.run(cmd.Context(), args[1:])
		},
	}
	r.addFlags(cmd, "restore")
	f := cmd.Flags()
	f.BoolVar(&r.verifyOnly, "verify", false, "only check the backup's files; this needs no cluster")
	f.BoolVar(&r.dryRun, "dry-run", false, "check the backup and the cluster, and change nothing")
	f.BoolVar(&r.noGroups, "no-groups", false, "leave out the offsets and settings of groups")
	f.StringToStringVar(&r.renames, "rename", nil, "give topics other names, as `old=new,...`")
	f.Int16VarP(&r.replicas, "replicas", "r", 0, "replication `factor` (default: as saved)")
	f.StringArrayVarP(&r.set, "config", "c", nil, "a setting for all topics, as `name=value`; may be repeated")
	f.StringSliceVar(&r.unset, "unset", nil, "`name,...` of saved settings to leave out")
	cmd.MarkFlagsMutuallyExclusive("verify", "dry-run")
	return cmd
}

// afterDirectory completes the first argument as a directory, and the others with complete.
func afterDirectory(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 0 {
			return nil, cobra.ShellCompDirectiveFilterDirs
		}
		return complete(cmd, args, prefix)
	}
}

// completeSaved completes the names of the topics in the backup that the first argument names.
func completeSaved(_ *cobra.Command, args []string, prefix string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
	m, _ := archive.Dir(args[0]).Manifest() // a completion cannot show errors
	legal := regexp.MustCompile(`^[\w.-]+$`)
	for _, t := range m.Topics {
		if strings.HasPrefix(t.Name, prefix) && legal.MatchString(t.Name) {
			names = append(names, t.Name)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
