package access

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/tools/cli"
)

func userCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "user", Short: "Manage SCRAM users, their passwords, and groups of users"}
	c.AddCommand(withPassword(env, true, &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user with a password",
		Long: "Create a SCRAM user. The password is prompted for, or read from standard input or a file. The\n" +
			"mechanism is SCRAM-SHA-512 unless --mechanism names others. \"chronik acl create\" grants permissions.",
		Example: `  chronik user create alice
  chronik user create bob --password-file bob.password --mechanism SCRAM-SHA-256`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}), withPassword(env, false, &cobra.Command{
		Use:   "alter NAME",
		Short: "Give a user a new password",
		Long: "Set the password for every mechanism that the user has, so that the old one no longer\n" +
			"works. --mechanism adds mechanisms. Authenticated connections stay open.",
		Example:           "  chronik user alter alice",
		ValidArgsFunction: completeUsers(env),
	}), listUsersCommand(env), deleteUserCommand(env), groupCommand(env))
	return c
}

func completeUsers(env *cli.Env) cobra.CompletionFunc {
	return env.Complete(func(ctx context.Context, c *client.Cluster) ([]string, error) {
		users, err := c.DescribeUserSCRAMs(ctx)
		return slices.Collect(maps.Keys(users)), err
	})
}

// printUsers prints one row for each SCRAM credential of the users.
func printUsers(env *cli.Env, cmd *cobra.Command, users ...kadm.DescribedUserSCRAM) error {
	type credential struct {
		User       string `json:"user"`
		Mechanism  string `json:"mechanism"`
		Iterations int32  `json:"iterations"`
	}
	all := []credential{}
	for _, u := range users {
		slices.SortFunc(u.CredInfos, func(a, b kadm.CredInfo) int { return int(a.Mechanism - b.Mechanism) })
		for _, c := range u.CredInfos {
			all = append(all, credential{u.User, c.Mechanism.String(), c.Iterations})
		}
	}
	return env.Print(all, func(p *cli.Page) {
		rows := table(p, cmd, "user", "mechanism", "iterations")
		for _, c := range all {
			rows.Row(c.User, c.Mechanism, c.Iterations)
		}
	})
}

// findUser looks up a SCRAM user. It fails if the user exists and isNew is set, or is missing and isNew is not set.
func findUser(ctx context.Context, c *client.Cluster, name string, isNew bool) (kadm.DescribedUserSCRAM, error) {
	u, err := access.FindUser(ctx, c, name)
	switch {
	case err != nil:
		return u, err
	case isNew && len(u.CredInfos) > 0:
		return u, fmt.Errorf("user %s exists; chronik user alter changes the password", name)
	case !isNew && len(u.CredInfos) == 0:
		return u, fmt.Errorf("there is no user %q; see chronik user list", name)
	}
	return u, nil
}

func parseMechanisms(names []string) (all []kadm.ScramMechanism, _ error) {
	for _, name := range names {
		m, ok := access.Mechanism(name)
		if !ok {
			return nil, cli.Usagef("--mechanism is SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		all = append(all, m)
	}
	return all, nil
}

// withPassword completes "user create" (isNew) or "user alter" with the flags and the code that set a password.
func withPassword(env *cli.Env, isNew bool, c *cobra.Command) *cobra.Command {
	file := c.Flags().String("password-file", "", "`file` with the password (default: ask, or read standard input)")
	names := c.Flags().StringSlice("mechanism", nil, "`name,...`: SCRAM-SHA-512, SCRAM-SHA-256")
	iterations := c.Flags().Int32("iterations", 0, "`number` of SCRAM iterations, 4096 to 16384 (default: as before, or 4096)")
	cli.CompleteFlag(c, "mechanism", cli.Words("SCRAM-SHA-512", "SCRAM-SHA-256"))
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		mechanisms, err := parseMechanisms(*names)
		if err != nil {
			return err
		}
		if *iterations != 0 && (*iterations < access.IterationsMin || *iterations > access.IterationsMax) {
			return cli.Usagef("--iterations is from %d to %d", access.IterationsMin, access.IterationsMax)
		}
		cluster, err := env.Connect(cmd.Context())
		if err != nil {
			return err
		}
		u, err := findUser(cmd.Context(), cluster, args[0], isNew)
		if err != nil {
			return err
		}
		password, err := env.Password(*file)
		if err != nil {
			return err
		}
		u.CredInfos = access.CredentialsAfter(u.CredInfos, mechanisms, *iterations)
		if err := access.SetPassword(cmd.Context(), cluster, u, password); err != nil {
			return err
		}
		return printUsers(env, cmd, u)
	}
	return c
}

func listUsersCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the users and their mechanisms",
		Example: "  chronik user list",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			users, err := cluster.DescribeUserSCRAMs(cmd.Context())
			if err = cmp.Or(err, users.Error()); err != nil {
				return err
			}
			return printUsers(env, cmd, users.Sorted()...)
		},
	}
}

func deleteUserCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user",
		Long: "Delete a user's SCRAM credentials and delegation tokens. The connections and console sessions\n" +
			"that have logged in with them end at once. ACLs, quotas and groups stay.",
		Example:           "  chronik user delete alice",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeUsers(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			u, err := findUser(cmd.Context(), cluster, args[0], false)
			if err != nil {
				return err
			}
			if err := env.Confirm("Delete user " + u.User + "?"); err != nil {
				return err
			}
			if err := access.DeleteUser(cmd.Context(), cluster, u); err != nil {
				return err
			}
			return printUsers(env, cmd, u)
		},
	}
}
