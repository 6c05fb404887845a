package mirror

import (
	"reflect"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// outcome is the JSON output of a command that only changes a mirror.
type outcome struct {
	Mirror string `json:"mirror"`
	Result string `json:"result"`
}

// change runs a job that has no result, and prints a confirmation with the word done, such as "paused".
func (c call) change(job mirrorjob.Request, done string) error {
	if _, err := run[mirrorjob.Response](c, job); err != nil {
		return err
	}
	return c.Print(outcome{c.name, done}, func(p *cli.Page) { p.Line("Mirror %s is %s.", c.name, done) })
}

const createDescription = `Create a mirror, which copies a source cluster's topics with the same names, offsets and settings.
The topics are read-only here until they are promoted. A pattern must match a whole name.

--source-config takes a Kafka client properties file for the source: TLS, PLAIN, SCRAM,
OAUTHBEARER, Kerberos or AWS_MSK_IAM. This command reads the keystores and keys, and sends them to
the cluster, which stores them encrypted with mirror.secret.key.

ACLs are copied only for the mirrored topics and groups. If this cluster stands in for the whole
source, use --rights all, which also copies wildcards, ACLs on the cluster and default quotas.

Schemas are copied too, and this cluster's schema registry is read-only until the promotion. A
chronik source needs no flag for that. For other sources, use --schema-topic, or set the registry's
URL with --schema-registry or schema.registry.url. Put the registry's credentials in
--source-config, with the same properties as for a serializer.`

func createCommand(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a mirror that copies another cluster", Long: createDescription,
		Example: "  chronik mirror create old --source $KAFKA --topics 'orders.*' --rate 50MB\n" +
			"  chronik mirror create cloud --source-config cloud.properties --exclude-topics 'test-.*'",
		Args: oneMirrorName, ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags := addSpecFlags(env, cmd).addRuntimeFlags()
	return withAction(env, cmd, func(c call) error {
		spec, login, err := flags.parseNew()
		if err != nil {
			return err
		}
		job := mirrorjob.Request{Create: &mirrorjob.Create{Spec: spec}, Login: login}
		_, err = runAndPrint(c, job, func(p *cli.Page, created *mirrorjob.CreateResult) {
			p.Line("Created mirror %s. Topics: %d, partitions: %d.", c.name, created.Topics, created.Partitions)
			leftOutLines(p, created.LeftOut)
			if !created.Rights.Narrow() && !created.Rights.Chosen() {
				p.Line("%s", cli.Warn("This mirror also copies wildcard and cluster-wide ACLs. With all nodes upgraded, "+
					"chronik mirror update --rights limits that."))
			}
			if created.Topics == 0 {
				p.Line("%s",
					cli.Warn("No topic is copied yet. Check the patterns, and the DESCRIBE permission on the source's topics."))
			}
			p.Line("%s shows its progress.", printable.Command("chronik mirror status %s", c.name))
		})
		return err
	})
}

const updateDescription = `Change the options of a mirror. Options that you do not give stay as they are.

An empty list, as in --exclude-topics '', removes that option's patterns. --no-acls=false undoes
--no-acls. A topic that is already being copied stays in the mirror, even if the new patterns do not
match it.

--source-config replaces the stored credentials, for example after a password change. Stored
credentials are never sent to a new address, so pass --source-config again with --source or
--schema-registry.`

func updateCommand(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Change a mirror's patterns, rate, source or credentials", Long: updateDescription,
		Example: "  chronik mirror update old --rate 0 --topics 'orders.*,clicks'\n  chronik mirror update cloud --source-config cloud.properties",
	}
	flags := addSpecFlags(env, cmd).addRuntimeFlags()
	unset := cmd.Flags().StringSlice("unset", nil, "`names` of --set overrides to remove, so that the source's values apply again")
	cli.AllowEmpty(cmd.Flags(), "topics", "exclude-topics", "groups", "exclude-groups", "schema-topic")
	return withAction(env, cmd, func(c call) error {
		u, login, err := flags.parseUpdate()
		if err != nil {
			return err
		}
		u.Unset = *unset
		if reflect.DeepEqual(u, mirrorjob.Update{Set: map[string]string{}}) {
			return cli.Usagef("nothing to change: specify at least one flag")
		}
		if u.Topics != nil && len(*u.Topics) == 0 {
			env.Notef("--topics is empty, so the mirror copies all topics that are not excluded.")
		}
		return c.change(mirrorjob.Request{Update: &u, Login: login}, "updated")
	})
}

func pauseCommand(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "pause NAME", Short: "Pause a mirror",
		Long:    "Stop copying until the mirror is resumed. Retention at the source may delete records before they are copied.",
		Example: "  chronik mirror pause old",
	}
	return withAction(env, cmd, func(c call) error {
		return c.change(mirrorjob.Request{Update: &mirrorjob.Update{Paused: new(true)}}, "paused")
	})
}

const resumeDescription = `Resume a paused mirror, and retry its halted partitions. A mirror halts a partition when copying
would be unsafe, for example after the source has lost records. The partition halts again unless the
cause is gone, or a flag says what to do. "chronik mirror status" names the right flag for each
partition.

--truncate and --recopy remove records from the copy. The partition's leader first saves those
records to a file, which "chronik mirror status" names. The command waits for that. Each flag
applies to this run only.

The command names every partition that is still halted afterwards, and says why. With --topics,
--truncate or --recopy, such a partition makes the exit code 1. Without those flags, the exit code
is 0 even if partitions stay halted. In a script, check with "chronik mirror status --wait".`

func resumeCommand(env *cli.Env) *cobra.Command {
	var r mirrorjob.Resume
	var groups []string
	cmd := &cobra.Command{
		Use: "resume NAME", Short: "Resume a paused mirror, and retry halted partitions", Long: resumeDescription,
		Example: "  chronik mirror resume old\n  chronik mirror resume old --skip-gaps\n" +
			"  chronik mirror resume old --topics orders --truncate --yes\n  chronik mirror resume old --groups billing",
	}
	cmd.Flags().BoolVar(&r.SkipGaps, "skip-gaps", false, "let halted partitions skip, once, records that the source has deleted")
	cmd.Flags().BoolVar(&r.Truncate, "truncate", false, "in halted partitions, remove the records that the source has lost")
	cmd.Flags().BoolVar(&r.Recopy, "recopy", false, "discard and copy again the halted partitions that differ from the source")
	cmd.Flags().StringSliceVar(&r.Topics, "topics", nil, "only the halted partitions, or offsets, of the topics with these `names`")
	cmd.Flags().StringSliceVar(&groups, "groups", nil,
		"only reset the groups with these `ids` to the source's offsets, and resume copying their offsets")
	for _, other := range []string{"skip-gaps", "truncate", "recopy"} {
		cmd.MarkFlagsMutuallyExclusive("groups", other)
	}
	return withAction(env, cmd, func(c call) error {
		if cmd.Flags().Changed("groups") {
			job := mirrorjob.Request{ResumeGroups: &mirrorjob.ResumeGroups{Groups: groups, Topics: r.Topics}}
			return c.change(job, "copying the offsets of "+joinNames(groups)+" again")
		}
		return c.resume(r)
	})
}

// resume runs chronik mirror resume. It fails for partitions that do not follow only if the operator has asked for them: the
// plain command also ends a pause, and scripts rely on its exit code for that.
func (c call) resume(r mirrorjob.Resume) error {
	if r.Truncate || r.Recopy {
		if err := c.Confirm("Remove records from the halted partitions of mirror " + c.name + "?"); err != nil {
			return err
		}
	}
	left, err := run[mirrorjob.ResumeResult](c, mirrorjob.Request{Resume: &r})
	if err != nil {
		return err
	}
	failed := len(left.Halted) + len(left.Retrying)
	err = c.Print(struct {
		outcome
		*mirrorjob.ResumeResult
	}{outcome{c.name, "resumed"}, left}, func(p *cli.Page) {
		for _, l := range left.Halted {
			p.Line("%s %s: %s", cli.Bad("Still halted:"), l.Name, l.Reason)
		}
		for _, l := range left.Retrying {
			p.Line("%s %s: %s", cli.Warn("Not copied yet, and may halt again:"), l.Name, l.Reason)
		}
		if failed > 0 {
			p.Line("Mirror %s is not paused. Partitions that do not follow the source: %d; see %s.",
				c.name, failed, printable.Command("chronik mirror status %s", c.name))
		} else {
			p.Line("Mirror %s is resumed.", c.name)
		}
	})
	if asked := len(r.Topics) > 0 || r.Truncate || r.Recopy; err == nil && asked && failed > 0 {
		return cli.Exit(1)
	}
	return err
}

const deleteDescription = `Delete a mirror and its stored credentials. The mirror's topics stay in this cluster, but you must
first promote them, fail them over, or delete them. Copies of topics that the source has deleted
become writable.

Afterwards, chronik no longer detects writes at the source, and "chronik mirror reverse" is no
longer possible.

If you promoted topics with --fence, the source goes on refusing writes to those topics. The command
prints the commands that would lift those fences. It lifts the fences of all other topics itself.`

// deletion is the result of chronik mirror delete.
type deletion struct {
	outcome
	// Fences has the fences that stay at the source, and Lift the commands that lift them.
	Fences []mirrorjob.Fence `json:"fences,omitempty"`
	Lift   []string          `json:"lift_commands,omitempty"`
}

func deleteCommand(env *cli.Env) *cobra.Command {
	var q mirrorjob.Delete
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a mirror whose topics are promoted or deleted", Long: deleteDescription,
		Example: "  chronik mirror delete cloud --yes",
	}
	acceptFlag(cmd, &q.Accept)
	return withAction(env, cmd, func(c call) error {
		// The fences are read first, because their record goes with the mirror.
		status, err := c.status()
		if err != nil {
			return err
		}
		d := deletion{outcome: outcome{c.name, "deleted"}}
		for _, f := range status.Fences {
			if !f.Stray || q.Accept.Covers(loss.Entry{Kind: mirrorjob.FenceKind, Name: f.Topic}) { // a stray fence stays only with consent
				d.Fences = append(d.Fences, f)
				d.Lift = append(d.Lift, liftCommands(status.Spec.Source[0], f)...)
			}
		}
		question := "Delete mirror " + c.name + "? It cannot be reversed afterwards."
		if len(d.Fences) > 0 {
			question += " Its fences stay at the source, unless chronik mirror unfence lifts them first."
		}
		if err := c.Confirm(question); err != nil {
			return err
		}
		if _, err := run[mirrorjob.Response](c, mirrorjob.Request{Delete: &q}); err != nil {
			return err
		}
		return c.Print(d, d.page)
	})
}

// liftCommands returns the commands that lift a fence without its mirror.
func liftCommands(source string, f mirrorjob.Fence) (commands []string) {
	if f.Setting && f.Previous == "" {
		commands = append(commands, printable.Command("chronik topic alter %s --unset %s -b %s", f.Topic, fence.Setting, source))
	} else if f.Setting {
		commands = append(commands, printable.Command("chronik topic alter %s -c %s=%s -b %s", f.Topic, fence.Setting, f.Previous, source))
	}
	denial := fence.Binding(f.Topic)
	deleteDenial := func(principal string) {
		commands = append(commands, printable.Command("chronik acl delete --deny --principal %s --host %s --operation write --topic %s "+
			"--pattern literal -b %s", principal, denial.Host, f.Topic, source))
	}
	if f.ACL {
		deleteDenial(denial.Principal)
	}
	if f.Mark != "" {
		deleteDenial(f.Mark)
	}
	return commands
}

func (d deletion) page(p *cli.Page) {
	p.Line("Mirror %s is deleted.", d.Mirror)
	if len(d.Fences) > 0 {
		p.Line("The source stays fenced for: %s. These commands lift the fences:", joinNames(mirrorjob.TopicsOf(d.Fences)))
	}
	for _, command := range d.Lift {
		p.Line("  %s", command)
	}
}

const unfenceDescription = `Undo what promote --fence has changed at the source, so that the source takes writes again.

If the topic is already writable in this cluster, you must pass --accept, because both clusters
would then take writes. To move such a topic back to the source, use "chronik mirror reverse"
instead, which also lifts the fence.`

func unfenceCommand(env *cli.Env) *cobra.Command {
	var q mirrorjob.Unfence
	cmd := &cobra.Command{
		Use: "unfence NAME", Short: "Lift a mirror's fences at its source", Long: unfenceDescription,
		Example: "  chronik mirror unfence old --dry-run\n  chronik mirror unfence old --topics orders --accept topic:orders",
	}
	cmd.Flags().StringSliceVar(&q.Topics, "topics", nil, "lift only the fences of the topics with these `names`")
	cmd.Flags().BoolVar(&q.DryRun, "dry-run", false, "show the fences, and change nothing")
	acceptFlag(cmd, &q.Accept)
	return withAction(env, cmd, func(c call) error {
		_, err := runAndPrint(c, mirrorjob.Request{Unfence: &q}, func(p *cli.Page, r *mirrorjob.UnfenceResult) {
			switch topics := joinNames(mirrorjob.TopicsOf(r.Lifted)); {
			case topics == "":
				p.Line("There is no fence to lift.")
			case q.DryRun:
				p.Line("Would lift the fences of: %s.", topics)
			default:
				p.Line("Lifted the fences of: %s.", topics)
			}
			for _, e := range r.Exceptions {
				p.Line("%s %s %s: %s", cli.Warn("Warning:"), e.Kind, e.Name, e.Reason)
			}
		})
		return err
	})
}
