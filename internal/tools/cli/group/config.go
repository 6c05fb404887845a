package group

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/cli"
)

const configDescription = `Show and alter the settings (group configs) of a consumer, share or Streams group. The group
need not exist yet, and its settings stay when it is deleted. Members of classic groups bring
their own settings.

A time may have a unit, as in 30s or 15m.`

// shownWaitMax is how long a change may take to show on all nodes. A node that normalizes a value never shows the same text.
const shownWaitMax = 2 * time.Second

func configCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "config", Short: "Show and alter the settings of a group", Long: configDescription}
	var all bool
	list := &cobra.Command{
		Use: "list GROUP [TEXT]", Short: "List the settings that are not defaults, or all with TEXT in their names",
		Example: "  chronik group config list workers\n  chronik group config list workers retry",
		Args:    cobra.RangeArgs(1, 2), ValidArgsFunction: completeSettings(env, ""),
		RunE: connected(env, func(s session, ctx context.Context, args []string) error {
			return s.listSettings(ctx, args[0], strings.Join(args[1:], ""), all)
		}),
	}
	list.Flags().BoolVarP(&all, "all", "a", false, "list the defaults too")
	c.AddCommand(list, &cobra.Command{
		Use: "set GROUP NAME=VALUE...", Short: "Set settings of a group, atomically",
		Example: "  chronik group config set workers share.auto.offset.reset=earliest\n" +
			"  chronik group config set workers share.retry.backoff.ms=5s share.delivery.count.limit=8",
		Args: cobra.MinimumNArgs(2), ValidArgsFunction: completeSettings(env, "="),
		RunE: connected(env, func(s session, ctx context.Context, args []string) error {
			values, err := cli.ParseSettings(args[1:])
			if err != nil {
				return err
			}
			return s.alterSettings(ctx, args[0], values)
		}),
	}, &cobra.Command{
		Use: "unset GROUP NAME...", Aliases: []string{"delete"}, Short: "Let settings of a group go back to their defaults",
		Example: "  chronik group config unset workers share.retry.backoff.ms",
		Args:    cobra.MinimumNArgs(2), ValidArgsFunction: completeSettings(env, ""), RunE: connected(env, session.unsetSettings),
	})
	return c
}

// completeSettings completes a group, and after it the names of settings, each followed by suffix.
func completeSettings(env *cli.Env, suffix string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) (words []cobra.Completion, directive cobra.ShellCompDirective) {
		if len(args) == 0 {
			return env.CompleteGroups(cmd, args, prefix)
		}
		for _, d := range settings.Group() {
			if strings.HasPrefix(d.Name, prefix) {
				words = append(words, d.Name+suffix)
			}
		}
		if suffix != "" {
			directive = cobra.ShellCompDirectiveNoSpace
		}
		return words, directive | cobra.ShellCompDirectiveNoFileComp
	}
}

func (s session) listSettings(ctx context.Context, id, text string, all bool) error {
	found, err := s.groups.Settings(ctx, id)
	if err != nil {
		return err
	}
	if found.Value(settings.DeadLetterTopic) != "" {
		s.warnOfDeadLetters(ctx, id)
	}
	return s.printSettings(slices.DeleteFunc(slices.Clone(found), func(r configs.Setting) bool {
		return !strings.Contains(r.Name, text) || r.Origin == configs.Default && text == "" && !all
	}), waitsOf(found))
}

// unsetSettings refuses a misspelt name, which brokers would accept.
func (s session) unsetSettings(ctx context.Context, args []string) error {
	values := make(map[string]*string)
	for _, name := range args[1:] {
		values[name] = nil
		if _, known := settings.LookupGroup(name); known {
			continue
		}
		found, err := s.groups.Settings(ctx, args[0])
		if err != nil {
			return err
		}
		if len(found.Named(name)) == 0 {
			return cli.Usagef("%w", settings.ValidateGroup(map[string]string{name: ""}))
		}
	}
	return s.alterSettings(ctx, args[0], values)
}

// alterSettings sets the values, unsets those that are nil, and then prints the values in effect.
func (s session) alterSettings(ctx context.Context, id string, values map[string]*string) error {
	if id == "" {
		return cli.Usagef("name a group; the defaults of all groups are broker settings")
	}
	if err := s.groups.AlterSettings(ctx, id, values); err != nil {
		return err
	}
	var (
		found groups.Settings
		err   error
	)
	names, began := slices.Collect(maps.Keys(values)), time.Now()
	_ = retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}.Until(ctx, func() bool { // err has the cause
		found, err = s.groups.Settings(ctx, id)
		return err != nil || time.Since(began) > shownWaitMax ||
			!slices.ContainsFunc(found.Named(names...), func(r configs.Setting) bool { return !r.Has(configs.Group, values[r.Name]) })
	})
	if err != nil {
		return fmt.Errorf("the change is made, but cannot be shown: %w", err)
	}
	changed := func(prefix string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	switch retries := found.Retries(); {
	case retries != "" && (changed("share.retry.") || changed("share.delivery.count.")):
		s.env.Notef("%s", retries)
	case changed("share.retry."):
		s.env.Notef("Without share.retry.backoff.ms a record is delivered again at once. The group survives no outage.")
	}
	if changed("share.delivery.delay.") && found.Delay() > 0 {
		s.env.Notef("The delay counts from the records' timestamps, so one that is dated in the future holds back all after it. " +
			"Give the topics message.timestamp.type=LogAppendTime.")
	}
	if changed("errors.deadletterqueue.") {
		s.warnOfDeadLetters(ctx, id)
	}
	return s.printSettings(found.Named(names...), nil)
}

func (s session) warnOfDeadLetters(ctx context.Context, id string) {
	for _, warning := range s.groups.DeadLetterWarnings(ctx, id, nil) {
		s.env.Notef("%s", warning)
	}
}

// waitsOf says how long a share group's records wait, if they do.
func waitsOf(found groups.Settings) (sentences []string) {
	if retries := found.Retries(); retries != "" {
		sentences = append(sentences, retries)
	}
	if delay := found.Delay(); delay > 0 {
		sentences = append(sentences, fmt.Sprintf("A record is not delivered before it is %s old, and counts as lag until then.", delay))
	}
	return sentences
}

func (s session) printSettings(rows groups.Settings, sentences []string) error {
	return s.env.Print(rows, func(p *cli.Page) {
		t := p.Table("name", "value", "origin", "nodes")
		for _, r := range rows {
			var value string
			if r.Value != nil {
				value = units.Explain(r.Name, *r.Value)
			}
			t.Row(r.Name, value, r.Origin, r.Nodes)
		}
		for _, sentence := range sentences {
			p.Line("%s", sentence)
		}
	})
}
