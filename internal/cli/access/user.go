package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
)

// Brokers take no other numbers of iterations.
const iterationsMin, iterationsMax = 4096, 16384

func userCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "user", Short: "Keep the users who log in with a password (SCRAM)"}
	c.AddCommand(withPassword(env, true, &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user with a password",
		Long:  "Create asks for a password, or reads it from standard input or a file. The mechanism is\nSCRAM-SHA-512 unless --mechanism names others. \"chronik acl create\" gives the user rights.",
		Example: `  chronik user create alice
  chronik user create bob --password-file bob.password --mechanism SCRAM-SHA-256`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}), withPassword(env, false, &cobra.Command{
		Use:               "alter NAME",
		Short:             "Give a user a new password",
		Long:              "Alter sets the password of every mechanism that the user has, so that the old one opens\nnothing. --mechanism adds mechanisms. Connections that have logged in stay.",
		Example:           "  chronik user alter alice",
		ValidArgsFunction: completeUsers(env),
	}), listUsersCommand(env), deleteUserCommand(env))
	return c
}

func completeUsers(env *cli.Env) cobra.CompletionFunc {
	return env.Complete(func(ctx context.Context, c *client.Cluster) ([]string, error) {
		users, err := c.DescribeUserSCRAMs(ctx)
		return slices.Collect(maps.Keys(users)), err
	})
}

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

// findUser returns a user, who must be new or must exist.
func findUser(ctx context.Context, c *client.Cluster, name string, isNew bool) (kadm.DescribedUserSCRAM, error) {
	users, err := c.DescribeUserSCRAMs(ctx, name)
	u := users[name]
	switch u.User = name; {
	case err != nil:
		return u, err
	case u.Err != nil && !errors.Is(u.Err, kerr.ResourceNotFound):
		return u, refusal(u.Err, &u.ErrMessage)
	case isNew && len(u.CredInfos) > 0:
		return u, fmt.Errorf("user %s exists; chronik user alter changes the password", name)
	case !isNew && len(u.CredInfos) == 0:
		return u, fmt.Errorf("there is no user %q; see chronik user list", name)
	}
	return u, nil
}

// changeUser sends a request for each credential: brokers refuse one that names a user twice.
func changeUser(env *cli.Env, cmd *cobra.Command, u kadm.DescribedUserSCRAM, send func(kadm.CredInfo) (kadm.AlteredUserSCRAMs, error)) error {
	for _, credential := range u.CredInfos {
		results, err := send(credential)
		if r := results[u.User]; err == nil {
			err = refusal(r.Err, &r.ErrMessage)
		}
		if err != nil {
			return fmt.Errorf("%s of user %s: %w", credential.Mechanism, u.User, err)
		}
	}
	return printUsers(env, cmd, u)
}

func parseMechanisms(names []string) (all []kadm.ScramMechanism, _ error) {
	known := map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}
	for _, name := range names {
		m, ok := known[strings.ToUpper(name)]
		if !ok {
			return nil, cli.Usagef("--mechanism is SCRAM-SHA-256 or SCRAM-SHA-512")
		}
		all = append(all, m)
	}
	return all, nil
}

// credentialsAfter adds mechanisms to those of a user. With 0 iterations each keeps its own.
func credentialsAfter(all []kadm.CredInfo, added []kadm.ScramMechanism, iterations int32) []kadm.CredInfo {
	if len(all) == 0 {
		added = orElse(added, kadm.ScramSha512)
	}
	for _, m := range added {
		if !slices.ContainsFunc(all, func(c kadm.CredInfo) bool { return c.Mechanism == m }) {
			all = append(all, kadm.CredInfo{Mechanism: m})
		}
	}
	for i := range all {
		all[i].Iterations = cmp.Or(iterations, all[i].Iterations, iterationsMin)
	}
	return all
}

func withPassword(env *cli.Env, isNew bool, c *cobra.Command) *cobra.Command {
	file := c.Flags().String("password-file", "", "`file` with the password (default: ask, or read standard input)")
	names := c.Flags().StringSlice("mechanism", nil, "`name,...`: SCRAM-SHA-512, SCRAM-SHA-256")
	iterations := c.Flags().Int32("iterations", 0, "`number` of rounds of hashing, 4096 to 16384 (default: as before, or 4096)")
	cli.CompleteFlag(c, "mechanism", cli.Words("SCRAM-SHA-512", "SCRAM-SHA-256"))
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		mechanisms, err := parseMechanisms(*names)
		if err != nil {
			return err
		}
		if *iterations != 0 && (*iterations < iterationsMin || *iterations > iterationsMax) {
			return cli.Usagef("--iterations is from %d to %d", iterationsMin, iterationsMax)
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
		u.CredInfos = credentialsAfter(u.CredInfos, mechanisms, *iterations)
		return changeUser(env, cmd, u, func(c kadm.CredInfo) (kadm.AlteredUserSCRAMs, error) {
			return cluster.AlterUserSCRAMs(cmd.Context(), nil, []kadm.UpsertSCRAM{{User: u.User, Mechanism: c.Mechanism, Iterations: c.Iterations, Password: password}})
		})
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
		Use:               "delete NAME",
		Short:             "Delete a user",
		Long:              "Delete removes a user's passwords. ACLs, quotas and connections that have logged in stay.",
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
			return changeUser(env, cmd, u, func(c kadm.CredInfo) (kadm.AlteredUserSCRAMs, error) {
				return cluster.AlterUserSCRAMs(cmd.Context(), []kadm.DeleteSCRAM{{User: u.User, Mechanism: c.Mechanism}}, nil)
			})
		},
	}
}
