package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/tools/cli/familiar"
)

// knownCommand is the argument check of a command that has subcommands: any argument is an unknown command.
func knownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var near []string
	if len(args) > 1 { // the verb may come first, as in "list topics"
		if swapped, rest, _ := c.Find([]string{args[1], args[0]}); len(rest) == 0 {
			near = []string{swapped.CommandPath()}
		}
	}
	if len(near) == 0 {
		near = pathsEndingIn(c, args[0])
	}
	if len(near) == 0 {
		c.SuggestionsMinimumDistance = 2
		near = c.SuggestionsFor(args[0])
	}
	if len(near) > 0 {
		return Usagef("unknown command %q; did you mean %s?", args[0], strings.Join(near, " or "))
	}
	return Usagef("unknown command %q; chronik cheat WORD searches all commands", args[0])
}

// pathsEndingIn returns the commands of that name on the highest level below c that has any.
func pathsEndingIn(c *cobra.Command, name string) (paths []string) {
	for level := c.Commands(); len(level) > 0 && len(paths) == 0; {
		var next []*cobra.Command
		for _, one := range level {
			if one.Name() == name {
				paths = append(paths, one.CommandPath())
			}
			next = append(next, one.Commands()...)
		}
		level = next
	}
	return paths
}

// flagError adds a suggestion to an unknown flag. If an unknown command comes before the flag, it reports that instead.
func flagError(c *cobra.Command, err error) error {
	if before := c.Flags().Args(); c.HasSubCommands() && len(before) > 0 {
		return knownCommand(c, before)
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	if advice := familiar.FlagAdvice(c, unknown.GetSpecifiedName()); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if near := settings.Nearest(unknown.GetSpecifiedName(), slices.Values(names)); near != "" {
		return fmt.Errorf("%w; did you mean --%s?", err, near)
	}
	return err
}
