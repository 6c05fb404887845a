package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// The range of --interval.
const intervalMin, intervalMax = 10 * time.Millisecond, time.Hour

// specFlags are the flags that describe a mirror, for check, create and update.
type specFlags struct {
	env      *cli.Env
	set      *pflag.FlagSet
	spec     model.MirrorSpec
	file     string
	settings []string
	interval time.Duration
}

func addSpecFlags(env *cli.Env, c *cobra.Command) *specFlags {
	f := &specFlags{env: env, set: c.Flags()}
	s := &f.spec
	f.set.StringSliceVar(&s.Source, "source", nil, "`host:port,...` of the source's brokers, as this cluster's nodes reach them")
	f.set.StringVar(&f.file, "source-config", "", "`file` of Kafka client properties, for the source's brokers, TLS and SASL")
	f.set.StringSliceVar(&s.Topics, "topics", nil, "copy the topics that match these regular `expressions` (default: all)")
	f.set.StringSliceVar(&s.ExcludedTopics, "exclude-topics", nil, "leave out the topics that match these regular `expressions`")
	f.set.StringSliceVar(&s.Groups, "groups", nil,
		"copy the offsets of the groups that match these regular `expressions` (default: all)")
	f.set.StringSliceVar(&s.ExcludedGroups, "exclude-groups", nil, "leave out the groups that match these regular `expressions`")
	f.set.Int16Var(&s.ReplicationFactor, "replication-factor", 0,
		"`number` of replicas of new topics (default: the source's, if nodes allow)")
	f.set.StringArrayVar(&f.settings, "set", nil, "`name=value` of a topic setting that overrides the source's; may be repeated")
	f.set.Int64Var(&s.Rate, "rate", 0, "throttle the mirror across all nodes, in `bytes` per second (0: no limit)")
	f.set.BoolVar(&s.NoACLs, "no-acls", false, "do not copy ACLs")
	f.set.BoolVar(&s.NoQuotas, "no-quotas", false, "do not copy quotas")
	f.set.StringVar((*string)(&s.Rights), "rights", "",
		"`scope` of the ACLs and quotas to copy: mirrored (default), or all, which adds wildcards, cluster ACLs and default quotas")
	f.set.StringVar(&s.SchemaRegistry, "schema-registry", "",
		"`URL` of the source's schema registry (default: --source-config's, or a chronik source's own)")
	f.set.StringVar(&s.SchemaTopic, "schema-topic", "",
		"the source's `topic` that has its schema registry's state, such as _schemas")
	f.set.BoolVar(&s.NoSchemas, "no-schemas", false, "do not copy the source's schema registry")
	c.MarkFlagsMutuallyExclusive("schema-registry", "schema-topic")
	cli.AllowEmpty(f.set, "schema-registry") // it overrides the URL in the file, or removes the stored one
	return f
}

// addRuntimeFlags adds the flags that only matter for a running mirror, and that check therefore lacks.
func (f *specFlags) addRuntimeFlags() *specFlags {
	f.set.BoolVar(&f.spec.SkipGaps, "skip-gaps", false,
		"skip records that the source has deleted before they were copied, instead of halting")
	f.set.DurationVar(&f.interval, "interval", time.Second, "how often groups' offsets are copied and a checkpoint is taken")
	return f
}

// parse validates the flags, and returns the spec and the login, which it reads from --source-config.
func (f *specFlags) parse() (s model.MirrorSpec, login mirrorjob.Login, err error) {
	s = f.spec
	s.Source = client.SplitServers(strings.Join(s.Source, ","))
	intervalInRange := f.interval >= intervalMin && f.interval <= intervalMax
	switch {
	case s.Rate < 0, s.ReplicationFactor < 0:
		return s, nil, cli.Usagef("--rate and --replication-factor cannot be negative")
	case f.set.Changed("interval") && !intervalInRange:
		return s, nil, cli.Usagef("--interval must be from %s to %s", intervalMin, intervalMax)
	case f.set.Changed("rights") && !s.Rights.Chosen():
		return s, nil, cli.Usagef("--rights must be mirrored or all")
	case f.set.Changed("interval"):
		s.IntervalMs = f.interval.Milliseconds()
	}
	settings, err := cli.ParseSettings(f.settings)
	if err != nil {
		return s, nil, err
	}
	s.Settings = make(map[string]string, len(settings))
	for name, value := range settings {
		s.Settings[name] = *value
	}
	login, servers, err := source.Resolve(f.file)
	if err != nil {
		return s, nil, fmt.Errorf("--source-config: %w", err)
	}
	if len(s.Source) == 0 {
		s.Source = servers
	}
	// --no-schemas and an empty --schema-registry both override a registry URL in the file.
	ignoreFileURL := s.NoSchemas || f.set.Changed("schema-registry")
	noRegistryURL := s.SchemaRegistry == "" && ignoreFileURL
	if f.set.Changed("schema-topic") || noRegistryURL {
		return s, login, nil
	}
	var registryLogin mirrorjob.Login
	if s.SchemaRegistry, registryLogin, err = source.ResolveRegistry(f.file, s.SchemaRegistry); err != nil {
		return s, nil, fmt.Errorf("the source's schema registry: %w", err)
	}
	all := mirrorjob.Login{}
	maps.Copy(all, login)
	maps.Copy(all, registryLogin)
	return s, all, nil
}

// parseNew returns the spec and the login for a new mirror. It requires a source, and rejects empty lists of patterns.
func (f *specFlags) parseNew() (model.MirrorSpec, mirrorjob.Login, error) {
	s, login, err := f.parse()
	switch {
	case err != nil:
	case len(s.Source) == 0:
		err = cli.Usagef("name the source: with --source, or with bootstrap.servers in --source-config")
	case f.set.Changed("schema-registry") && s.SchemaRegistry == "" && f.file == "":
		err = cli.Usagef("--schema-registry is empty; give it a value, or leave it out")
	case f.set.Changed("topics") && len(s.Topics) == 0, f.set.Changed("groups") && len(s.Groups) == 0:
		err = cli.Usagef("--topics or --groups is empty; leave it out to copy all, or write --exclude-groups '.*' for no groups")
	}
	return s, login, err
}

// parseUpdate returns an update that changes only what the command line and --source-config specify, and the login.
func (f *specFlags) parseUpdate() (mirrorjob.Update, mirrorjob.Login, error) {
	s, login, err := f.parse()
	list := func(flag string, patterns []string) *[]string { return given(f, flag, append([]string{}, patterns...)) }
	registry := given(f, "schema-registry", s.SchemaRegistry)
	if s.SchemaRegistry != "" { // the URL may come from --source-config, without the flag
		registry = &s.SchemaRegistry
	}
	return mirrorjob.Update{
		SchemaRegistry: registry, SchemaTopic: given(f, "schema-topic", s.SchemaTopic),
		NoSchemas: given(f, "no-schemas", s.NoSchemas),
		Source:    s.Source, NewLogin: f.file != "", Set: s.Settings,
		Topics: list("topics", s.Topics), ExcludedTopics: list("exclude-topics", s.ExcludedTopics),
		Groups: list("groups", s.Groups), ExcludedGroups: list("exclude-groups", s.ExcludedGroups),
		ReplicationFactor: given(f, "replication-factor", s.ReplicationFactor),
		NoACLs:            given(f, "no-acls", s.NoACLs),
		NoQuotas:          given(f, "no-quotas", s.NoQuotas),
		Rights:            given(f, "rights", s.Rights),
		SkipGaps:          given(f, "skip-gaps", s.SkipGaps),
		Rate:              given(f, "rate", s.Rate),
		IntervalMs:        given(f, "interval", s.IntervalMs),
	}, login, err
}

// given returns a pointer to value if the flag is on the command line, and nil otherwise.
func given[T any](f *specFlags, flag string, value T) *T {
	if !f.set.Changed(flag) {
		return nil
	}
	return &value
}

// optionsOf formats a spec as command-line flags, without --source.
func optionsOf(s model.MirrorSpec) string {
	var words []string
	add := func(wanted bool, flag string, value ...string) {
		if wanted {
			words = append(append(words, flag), value...)
		}
	}
	add(len(s.Topics) > 0, "--topics", printable.List(s.Topics...)...)
	add(len(s.ExcludedTopics) > 0, "--exclude-topics", printable.List(s.ExcludedTopics...)...)
	add(len(s.Groups) > 0, "--groups", printable.List(s.Groups...)...)
	add(len(s.ExcludedGroups) > 0, "--exclude-groups", printable.List(s.ExcludedGroups...)...)
	add(s.ReplicationFactor > 0, "--replication-factor", fmt.Sprint(s.ReplicationFactor))
	for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
		add(true, "--set", name+"="+s.Settings[name])
	}
	add(s.Rate > 0, "--rate", fmt.Sprint(s.Rate))
	add(s.IntervalMs > 0, "--interval", fmt.Sprint(time.Duration(s.IntervalMs)*time.Millisecond))
	add(s.NoACLs, "--no-acls")
	add(s.NoQuotas, "--no-quotas")
	add(s.Rights.Chosen(), "--rights", string(s.Rights))
	add(s.SchemaRegistry != "", "--schema-registry", s.SchemaRegistry)
	add(s.SchemaTopic != "", "--schema-topic", s.SchemaTopic)
	add(s.NoSchemas, "--no-schemas")
	add(s.SkipGaps, "--skip-gaps")
	return printable.Command("%s", words)
}

const checkDescription = `Check whether a cluster can be migrated by a mirror with these flags. The report shows the disk
space needed, the duration of the initial copy, missing permissions, old message formats,
settings and features that differ, active producers, and what would not be copied.

The check changes nothing. This cluster's controller connects to the source, and reads records
for a few seconds to measure the throughput. The exit code is 1 if the check finds a problem.`

func checkCommand(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "check", Short: "Check whether a cluster can be migrated", Long: checkDescription,
		Example: "  chronik mirror check --source $KAFKA\n  chronik mirror check --source-config cloud.properties --topics 'invoices.*'",
		Args:    cobra.NoArgs,
	}
	flags := addSpecFlags(env, cmd)
	return withAction(env, cmd, func(c call) error {
		spec, login, err := flags.parseNew()
		if err != nil {
			return err
		}
		r, err := runAndPrint(c, mirrorjob.Request{Check: &mirrorjob.Check{Spec: spec}, Login: login}, checkPage)
		if err == nil && slices.ContainsFunc(r.Findings, func(f mirrorjob.Finding) bool { return f.Severity == mirrorjob.Problem }) {
			return cli.Exit(1)
		}
		return err
	})
}

func checkPage(p *cli.Page, r *mirrorjob.CheckResult) {
	size := func(n int64) string {
		if n < 0 {
			return "unknown"
		}
		return printable.Bytes(n)
	}
	p.Field("Source", fmt.Sprintf("%s, cluster %s, brokers: %d", r.Release, r.SourceID, r.Brokers))
	p.Field("To copy", fmt.Sprintf("%s; topics: %d, groups: %d", size(r.Bytes), len(r.Topics), r.Groups))
	if r.Schemas > 0 {
		p.Field("Schemas", fmt.Sprint(r.Schemas, " versions"))
	}
	p.Field("Disks here", fmt.Sprintf("%s needed with replicas, %s free", size(r.NeededBytes), size(r.FreeBytes)))
	if r.Seconds < 0 {
		p.Field("First copy", "unknown")
	} else {
		p.Field("First copy", "about "+formatSeconds(float64(max(r.Seconds, 1))))
	}
	p.Field("Rates", fmt.Sprintf("one node reads %s/s, producers write %s/s", size(r.ReadRate), size(r.WriteRate)))
	rows := p.Table("topic", "partitions", "replicas", "offsets", "size", "written")
	for _, t := range r.Topics {
		bytes := size(t.Bytes)
		if t.Estimated {
			bytes = "~" + bytes
		}
		rows.Row(t.Name, t.Partitions, t.ReplicationFactor, t.Offsets, bytes, t.Written)
	}
	labels := map[mirrorjob.Severity]any{mirrorjob.Problem: cli.Bad("Problem:"), mirrorjob.Warning: cli.Warn("Warning:"),
		mirrorjob.Note: "Note:"}
	counts := map[mirrorjob.Severity]int{}
	for _, f := range r.Findings {
		counts[f.Severity]++
		p.Line("%s %s", labels[f.Severity], strings.TrimSuffix(f.Text+": "+joinNames(f.Names), ": "))
		if f.Remedy != "" {
			p.Line("  Remedy: %s", f.Remedy)
		}
	}
	summary := cli.Good
	if counts[mirrorjob.Problem] > 0 {
		summary = cli.Bad
	}
	p.Line("%s", summary(fmt.Sprintf("Problems: %d, warnings: %d. Nothing was changed.", counts[mirrorjob.Problem], counts[mirrorjob.Warning])))
}
