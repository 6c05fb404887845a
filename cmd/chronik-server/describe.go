package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/config"
)

func newConfigCommand() *cobra.Command {
	describe := &cobra.Command{
		Use:   "describe [NAME]",
		Short: "List every setting, or explain one",
		Example: "  chronik-server config describe\n" +
			"  chronik-server config describe log.retention.ms",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return &usageError{fmt.Errorf("one setting at a time; %d are named", len(args))}
			}
			return nil
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return settingNames(), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return explain(cmd.OutOrStdout(), config.LeadingName(args[0])) // the user may have pasted a whole line, with a secret
			}
			return list(cmd.OutOrStdout())
		},
	}
	c := &cobra.Command{
		Use:   "config",
		Short: "Explain and check the settings",
		Args:  noCommand,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(describe, newCheckCommand())
	return c
}

// section is a table of settings with its heading.
type section struct {
	heading string
	all     []settings.Definition
}

func sections() []section {
	return []section{
		{"Settings of the process (flag, environment or file)", settings.Process()},
		{"Settings of the broker (environment, file or --override)", brokerSettings(false)},
		{"Dynamic settings of the broker (chronik cluster config set)", brokerSettings(true)},
		{"Settings of a topic (chronik topic create -c, chronik topic alter -c)", settings.Topic()},
		{"Settings of a group (kafka-configs --alter --group)", settings.Group()},
		{"Settings of a subscription to client metrics (chronik client metrics set)", settings.Subscription()},
	}
}

// brokerSettings returns either the broker settings that can only be set at run time, or all the others.
func brokerSettings(dynamicOnly bool) []settings.Definition {
	return slices.DeleteFunc(settings.Broker(), func(d settings.Definition) bool {
		return (d.Update == settings.DynamicOnly) != dynamicOnly
	})
}

func settingNames() []cobra.Completion {
	var names []cobra.Completion
	for _, s := range sections() {
		for _, d := range s.all {
			names = append(names, d.Name)
		}
	}
	return names
}

// list prints a line for each setting.
func list(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	for i, s := range sections() {
		if i > 0 {
			fmt.Fprintln(t) //nolint:errcheck // Flush reports it
		}
		fmt.Fprintf(t, "%s\n\n", s.heading) //nolint:errcheck // as above
		for _, d := range s.all {
			fmt.Fprintf(t, "  %s\t%s\t%s\n", d.Name, d.Type, defaultText(&d)) //nolint:errcheck // as above
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, "\n\"chronik-server config describe NAME\" explains one of them.")
	return err
}

func defaultText(d *settings.Definition) string {
	switch {
	case d.Null && len(d.Fallbacks) > 0:
		return "(" + strings.Join(d.Fallbacks, ", or else ") + ")"
	case d.Null:
		return "(none)"
	case d.Default == "":
		return `""`
	}
	return d.Default
}

// explain describes every setting with the given name. A name may be both a topic setting and a broker setting.
func explain(w io.Writer, name string) error {
	found := false
	for _, s := range sections() {
		for _, d := range s.all {
			if d.Name != name {
				continue
			}
			if found {
				fmt.Fprintln(w) //nolint:errcheck // the next write reports it
			}
			found = true
			if err := explainOne(w, &d); err != nil {
				return err
			}
		}
	}
	if found {
		return nil
	}
	if d, ok := settings.LookupListener(name); ok {
		d.PerListener, d.PerMechanism = false, false // the name has its prefix already
		return explainOne(w, d)
	}
	if reason, ok := settings.UnservedTopic(name); ok {
		return fmt.Errorf("%s is a topic setting of Kafka's that chronik does not have: %s", name, reason)
	}
	if reason, ok := settings.UnservedGroup(name); ok {
		return fmt.Errorf("%s is a group setting of Kafka's that chronik does not have: %s", name, reason)
	}
	return settings.UnknownBroker(name)
}

func explainOne(w io.Writer, d *settings.Definition) error {
	kind := map[settings.Scope]string{
		settings.TopicScope: "topic", settings.GroupScope: "group", settings.BrokerScope: "broker",
		settings.ProcessScope: "process", settings.SubscriptionScope: "client metrics"}[d.Scope]
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	row := func(name, text string) {
		if text != "" {
			fmt.Fprintf(t, "  %s\t%s\n", name, text) //nolint:errcheck // Flush reports it
		}
	}
	fmt.Fprintf(t, "%s (%s setting)\n", d.Name, kind) //nolint:errcheck // as above
	fmt.Fprintf(t, "  %s\n\n", d.Doc)                 //nolint:errcheck // as above
	row("type", d.Type.String())
	row("takes", d.ValidText())
	if d.Least != "" {
		row("at least", boundText(d.Least))
	}
	if d.Most != "" {
		row("at most", boundText(d.Most))
	}
	inMetadata := d.Scope == settings.TopicScope || d.Scope == settings.GroupScope || d.Scope == settings.SubscriptionScope
	if inMetadata && len(d.Fallbacks) > 0 {
		row("default", "the broker's "+strings.Join(d.Fallbacks, ", or else "))
		row("without", lastDefault(d))
	} else {
		row("default", defaultText(d))
	}
	if !inMetadata {
		row("set by", setBy(d.Name))
	}
	if d.PerListener {
		row("for one listener", settings.ListenerName("NAME", d.Name)+", with its name in lower case")
	}
	if d.PerMechanism {
		row("for one mechanism", settings.ListenerName("NAME.MECHANISM", d.Name)+", with both in lower case")
	}
	if d.Scope == settings.BrokerScope {
		row("changes", map[settings.Update]string{
			settings.ReadOnly:    "with a restart",
			settings.PerBroker:   "at run time too, for one node (kafka-configs --alter --entity-type brokers --entity-name ID)",
			settings.ClusterWide: "at run time too (kafka-configs --alter --entity-type brokers)"}[d.Update])
	}
	return t.Flush()
}

// boundText describes the broker setting that is the minimum or maximum of another setting.
func boundText(name string) string {
	d, _ := settings.LookupBroker(name)
	return "the broker's " + name + ", " + d.Default + " by default"
}

// lastDefault is the value of a topic or group setting if none of the broker settings it falls back on is set.
func lastDefault(d *settings.Definition) string {
	if d.Null {
		return "a majority of the replication factor"
	}
	return d.Default
}

// setBy lists the ways to set a setting at startup.
func setBy(name string) string {
	ways := []string{}
	if flag, ok := config.FlagOf(name); ok {
		ways = append(ways, "--"+flag)
	}
	return strings.Join(append(ways, "--override "+name+"=...", config.Variable(name), name+"=... in the file"), ", ")
}
