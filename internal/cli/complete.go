package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/printable"
)

// completionMax is how long a shell may stand still after Tab.
const completionMax = 2 * time.Second

// Complete makes a completion of names that the cluster knows.
func (e *Env) Complete(list func(context.Context, *client.Cluster) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completionMax)
		defer cancel()
		var names []string
		if c, err := e.Connect(ctx); err == nil {
			names, _ = list(ctx, c) // a shell has no place for errors, and some nodes may have answered
		}
		return offer(names, args, prefix)
	}
}

// offer leaves out names that a shell could take for more than a word: any client can name a group.
func offer(names, given []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	names = slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, prefix) || slices.Contains(given, name) ||
			name != printable.Text(name) || strings.ContainsAny(name, "$`\\\"';&|<>(){}")
	})
	slices.Sort(names)
	return names, cobra.ShellCompDirectiveNoFileComp
}

// CompleteTopics is a cobra.CompletionFunc.
func (e *Env) CompleteTopics(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return e.Complete(func(ctx context.Context, c *client.Cluster) ([]string, error) {
		topics, err := c.ListTopics(ctx)
		return topics.Names(), err
	})(cmd, args, prefix)
}

// CompleteGroups is a cobra.CompletionFunc.
func (e *Env) CompleteGroups(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return e.Complete(func(ctx context.Context, c *client.Cluster) ([]string, error) {
		groups, err := c.ListGroups(ctx)
		return groups.Groups(), err
	})(cmd, args, prefix)
}

// CompleteProfiles is a cobra.CompletionFunc.
func CompleteProfiles(_ *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	all, _ := LoadProfiles() // a shell has no place for errors
	return offer(slices.Collect(maps.Keys(all.Named)), args, prefix)
}

// Words is a completion of fixed words.
func Words(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}

// CompleteFlag gives a flag its completion. The flag must exist.
func CompleteFlag(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic("cli: BUG: " + err.Error())
	}
}
