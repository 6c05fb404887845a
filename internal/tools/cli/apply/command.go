// Package apply has "chronik plan", "apply" and "export". Package manifest has their files, and package plan their work.
package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
	"github.com/chronik/chronik/internal/tools/cli/apply/plan"
)

// exitDiffers tells a plan with steps from a failure to make one.
const exitDiffers = 3

const filesHelp = `
A FILE is YAML, as "chronik export" writes it, or has Strimzi's KafkaTopic and KafkaUser resources.
It may be a directory of such files, or - for standard input.

  topics:
    payments.orders: {partitions: 6, replicas: 3, settings: {retention.ms: 7d}}
    payments.old: {absent: true}
  users:
    alice: {password_env: ALICE_PASSWORD, quotas: {producer_byte_rate: 10MiB}}
  groups:
    payments:
      members: [alice]
      acls:
        - {allow: [producer, consumer], topic: payments., group: payments., pattern: prefixed}

The other sections are policies, consumer_groups, acls, quotas and schemas. What a file names
gets exactly the settings, ACLs, quotas and members that it lists. What no file names stays as it
is: only absent: true deletes. There is no state file.`

// Commands returns plan, apply and export.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{planCommand(env), applyCommand(env), exportCommand(env)}
}

// flags holds the flags that plan and apply share, so that one command line serves both.
type flags struct {
	manifest.Options
	passwords      passwords
	resetPasswords bool
	throttle       int64
}

func (o *flags) add(env *cli.Env, cmd *cobra.Command) {
	cmd.Args = cobra.MinimumNArgs(1)
	f := cmd.Flags()
	f.StringVar(&o.passwords.directory, "passwords", "", "`directory` with a file for each user whose password no FILE names")
	f.BoolVar(&o.passwords.generate, "generate-passwords", false, "generate the files that --passwords lacks")
	f.BoolVar(&o.resetPasswords, "reset-passwords", false, "also set the passwords of users that exist")
	f.StringVar(&o.StrimziCluster, "strimzi-cluster", "", "take only Strimzi's resources for the cluster of this `name`")
	f.BoolVar(&o.ExternalTLS, "tls-external", false, "take Strimzi's users of type tls as users that have their certificates")
	env.AddRegistryFlag(f)
}

// make reads the files and makes the plan.
func (o *flags) make(ctx context.Context, env *cli.Env, files []string) (*plan.Target, *plan.Plan, error) {
	if o.passwords.generate && o.passwords.directory == "" {
		return nil, nil, cli.Usagef("--generate-passwords needs --passwords, to write them there")
	}
	progress := env.Progress("planning", 0)
	defer progress.Done()
	o.In, o.Notef, o.passwords.env = env.In, env.Notef, env
	declared, err := manifest.Read(files, o.Options)
	if err != nil {
		return nil, nil, unchanged(err)
	}
	t, err := connect(ctx, env, len(declared.Of(manifest.Subject)) > 0)
	if err != nil {
		return nil, nil, err
	}
	t.Password, t.ResetPasswords, t.Throttle = o.passwords.read, o.resetPasswords, o.throttle
	p, err := t.Make(ctx, declared)
	progress.Done()
	if err == nil && slices.ContainsFunc(p.KeptPasswords, o.passwords.hasSource) {
		env.Notef("The passwords of users that exist are not compared, since they cannot be read back. If one has changed, give --reset-passwords.")
	}
	if err == nil {
		warnOfSchemas(env, p)
	}
	return t, p, unchanged(err)
}

func connect(ctx context.Context, env *cli.Env, withRegistry bool) (*plan.Target, error) {
	c, err := env.Connect(ctx)
	if err != nil {
		return nil, err
	}
	t := &plan.Target{
		Cluster: c, Timeout: env.Timeout(), Caller: env.Principal(), EndThrottleBy: env.Suggest("chronik cluster balance --end-throttle"),
	}
	if withRegistry {
		t.Registry, err = env.Registry(ctx)
		t.ExternalRegistry = env.HasExternalRegistry()
	}
	return t, err
}

// unchanged puts the problems of files on lines of their own, where editors find them.
func unchanged(err error) error {
	if errors.As(err, new(manifest.Problems)) {
		return fmt.Errorf("nothing is changed, because:\n%w", err)
	}
	return err
}

func planCommand(env *cli.Env) *cobra.Command {
	var o flags
	cmd := &cobra.Command{
		Use: "plan FILE...", Short: "Show what apply would change, and its consequences",
		Long: `Compare files with the cluster, and show the steps that "chronik apply" would make. The cluster
validates them. The plan counts the records that a step deletes, and names the groups that have not
read them. The exit code is 0 if there are no steps, 3 if there are some, and 1 for an error.
` + filesHelp,
		Example: "  chronik plan team.yaml\n  chronik plan team.yaml --format json",
		RunE: func(cmd *cobra.Command, args []string) error {
			_, p, err := o.make(cmd.Context(), env, args)
			if err != nil {
				return err
			}
			for _, s := range p.NewPasswords() { // a plan may be made where the secrets are not
				if err := o.passwords.check(s.Declared()); err != nil {
					s.Warn(fmt.Sprintf("Applying this fails: %v.", err))
				}
			}
			if err := env.Print(p, page(p)); err != nil || len(p.Steps) == 0 {
				return err
			}
			return cli.Exit(exitDiffers)
		},
	}
	o.add(env, cmd)
	return cmd
}

func applyCommand(env *cli.Env) *cobra.Command {
	var o flags
	allowed := map[plan.Consent]*bool{}
	cmd := &cobra.Command{
		Use: "apply FILE...", Short: "Make topics, users, groups, ACLs, quotas, policies and schemas match files",
		Long: `Show the plan for some files, and make its steps. If a file or a step is invalid, nothing changes.
The command asks before it removes anything, and some consequences need a flag as well. It returns
when every node shows the result. It may be interrupted at any time: the next run does the rest.
` + filesHelp,
		Example: "  chronik apply team.yaml --yes\n  chronik apply team.yaml --yes --allow-data-loss --throttle 20MiB",
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.throttle < 0 {
				return cli.Usagef("--throttle cannot be negative")
			}
			t, p, err := o.make(cmd.Context(), env, args)
			if err != nil {
				return err
			}
			if env.Format() == cli.Table {
				if err := env.Print(p, page(p)); err != nil {
					return err
				}
				return o.apply(cmd.Context(), env, t, p, allowed)
			}
			err = o.apply(cmd.Context(), env, t, p, allowed)
			return errors.Join(err, env.Print(p, nil)) // it says which steps are done
		},
	}
	o.add(env, cmd)
	for consent, usage := range map[plan.Consent]string{
		plan.DataLoss: "allow steps that delete records", plan.KeyMoves: "allow more partitions for topics that have records",
		plan.Lockout: "allow steps after which this user may be unable to manage ACLs",
	} {
		allowed[consent] = cmd.Flags().Bool(string(consent), false, usage)
	}
	cmd.Flags().Int64Var(&o.throttle, "throttle", 0, "limit each node's reassignment throughput, in `bytes` per second (0: no limit)")
	return cmd
}

func (o *flags) apply(ctx context.Context, env *cli.Env, t *plan.Target, p *plan.Plan, allowed map[plan.Consent]*bool) error {
	if len(p.Steps) == 0 {
		return nil
	}
	missing := slices.DeleteFunc(consents(p), func(flag string) bool { return *allowed[plan.Consent(flag[2:])] })
	if len(missing) > 0 {
		return fmt.Errorf("nothing is changed: if the consequences in the plan are meant, give %s", strings.Join(missing, " and "))
	}
	var problems manifest.Problems
	for _, s := range p.NewPasswords() {
		if err := o.passwords.check(s.Declared()); err != nil {
			problems = append(problems, s.Declared().Problemf("%v", err))
		}
	}
	if len(problems) > 0 {
		return unchanged(problems.Err())
	}
	if slices.ContainsFunc(p.Steps, (*plan.Step).Removes) {
		if err := env.Confirm("The plan removes, weakens or denies something. Apply it?"); err != nil {
			return err
		}
	}
	progress, done := env.Progress("applying", int64(len(p.Steps))), 0
	defer progress.Done()
	err := t.Apply(ctx, p, func() {
		done++
		progress.Add(1)
	})
	progress.Done()
	if err != nil && done < len(p.Steps) {
		return fmt.Errorf("%d of %d steps are made, and the same command does the rest once this is solved:\n%w", done, len(p.Steps), err)
	} else if err == nil {
		env.Notef("The plan is applied.")
	}
	return err
}

// consents returns the flags that a plan needs.
func consents(p *plan.Plan) (flags []string) {
	for _, s := range p.Steps {
		if s.Needs != "" && !slices.Contains(flags, "--"+string(s.Needs)) {
			flags = append(flags, "--"+string(s.Needs))
		}
	}
	return flags
}
