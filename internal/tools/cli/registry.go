package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
)

// OwnRegistry is the value of --schema-registry that stands for the cluster's own, whatever the profile names.
const OwnRegistry = "cluster"

// AddRegistryFlag adds --schema-registry to a command that calls Registry.
func (e *Env) AddRegistryFlag(set *pflag.FlagSet) {
	set.StringVar(&e.flags.registry, "schema-registry", "",
		"`URL` of an external schema registry, or \""+OwnRegistry+"\" (default: the profile's, or the cluster's own)")
}

// external returns the registry of --schema-registry, or else of the client settings. Its URL is empty for the cluster's own.
func (e *Env) external() (schemaclient.External, error) {
	t, err := e.target()
	if err != nil || e.flags.registry == OwnRegistry {
		return schemaclient.External{}, err
	}
	if e.flags.registry == "" && t.registryDoubt != nil {
		return schemaclient.External{}, t.registryDoubt
	}
	named := registryOf(t.Settings)
	if given := e.flags.registry; given != "" && named != "" && !sameRegistry(given, named) {
		t.Settings = nil // their secrets are for another registry
	}
	x, err := schemaclient.ExternalOf(t.Settings)
	if err != nil {
		return x, fmt.Errorf("%s: %w", t.settingsOrigin, err)
	}
	x.URL, x.Timeout = cmp.Or(e.flags.registry, named), e.Timeout()
	return x, nil
}

func registryOf(settings map[string]string) string {
	return strings.TrimSpace(settings[schemaclient.URLSetting])
}

func sameRegistry(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }

// registryRemedy ends the errors about a registry that may be another cluster's.
const registryRemedy = "say which registry is meant, with --schema-registry URL or --schema-registry " + OwnRegistry

// doubtRegistry decides whether the registry in the settings may be that of another cluster than the chosen one. If so, a
// destructive command gets an error, and another one the brokers to compare with. The file's settings, if any, replace the profile's.
func (e *Env) doubtRegistry(chosen, profile naming, ofProfile map[string]string, file naming, ofFile map[string]string) (*target, error) {
	owner, settings := profile, ofProfile
	if ofFile != nil {
		if named := registryOf(ofProfile); e.destructive && named != "" && !sameRegistry(named, registryOf(ofFile)) {
			return nil, Usagef("%s names the registry %s, but %s does not; %s", profile.origin, hostsOf(named), file.origin, registryRemedy)
		}
		owner, settings = file, ofFile
	}
	switch named := registryOf(settings); {
	case named == "" || len(owner.brokers) == 0 || client.ShareServer(chosen.brokers, owner.brokers):
		return nil, nil
	case e.destructive:
		return nil, Usagef("%s names the registry %s, but %s names other brokers, %s; %s",
			owner.origin, hostsOf(named), chosen.origin, strings.Join(chosen.brokers, ","), registryRemedy)
	}
	return &target{Brokers: owner.brokers, Settings: settings, origin: owner.origin}, nil
}

// checkRegistryOwner refuses the registry of a profile or file whose brokers answer as another cluster than those that replace
// them. Otherwise the latter are taken for a tunnel, and a note names the registry.
func (e *Env) checkRegistryOwner(ctx context.Context, urls string) error {
	e.registryCheck.Do(func() {
		owner := e.found.target.registryOwner
		if owner == nil || e.flags.registry != "" {
			return
		}
		if err := e.checkOneCluster(ctx, longIdentityWait, owner); err != nil {
			e.registryCheck.err = fmt.Errorf("%w, or %s", err, registryRemedy)
			return
		}
		e.Notef("Using the registry %s of %s.", hostsOf(urls), owner.origin)
	})
	return e.registryCheck.err
}

// hostsOf returns the hosts of a registry's URLs, without the passwords that those may have.
func hostsOf(urls string) string {
	var hosts []string
	for text := range strings.SplitSeq(urls, ",") {
		if u, err := url.Parse(strings.TrimSpace(text)); err == nil {
			hosts = append(hosts, u.Host)
		}
	}
	return strings.Join(hosts, ",")
}

// Registry returns the schema registry that the flags or the profile name. It connects to the cluster only for the cluster's own.
func (e *Env) Registry(ctx context.Context) (rest.Transport, error) {
	x, err := e.external()
	if err != nil {
		return nil, err
	}
	if x.URL != "" {
		if err := e.checkRegistryOwner(ctx, x.URL); err != nil {
			return nil, err
		}
		return schemaclient.ToURL(x)
	}
	c, err := e.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return schemaclient.Over(c), nil
}

// HasExternalRegistry reports whether Registry returns another than the cluster's own.
func (e *Env) HasExternalRegistry() bool {
	x, _ := e.external() // Registry has the error
	return x.URL != ""
}

// ConfirmInRegistry is like Confirm, but names an external registry instead of the cluster.
func (e *Env) ConfirmInRegistry(question string) error {
	x, err := e.external()
	if err != nil {
		return err
	}
	if x.URL != "" && !e.flags.yes {
		return e.confirm(fmt.Sprintf("Registry %s: %s", hostsOf(x.URL), question))
	}
	return e.Confirm(question)
}

// CompleteSubjects completes the subjects of the registry.
func (e *Env) CompleteSubjects(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	var names []string
	if registry, err := e.Registry(ctx); err == nil {
		names, _ = rest.Get[[]string](ctx, registry, "/subjects") // a completion cannot show errors
	}
	return offer(names, args, prefix)
}

// SchemaName is how a command line names a schema: SUBJECT, SUBJECT@VERSION, SUBJECT@latest or an id.
type SchemaName struct {
	ID      int32
	Subject string
	// Version is 0 for the latest, which HasVersion tells from a whole subject.
	Version    int32
	HasVersion bool
}

// ParseSchemaName parses a name. A subject that looks like an id, or has a version at its end, is written with @latest.
func ParseSchemaName(text string) (SchemaName, error) {
	at := strings.LastIndexByte(text, '@')
	n, err := strconv.ParseInt(text[at+1:], 10, 32)
	switch {
	case text == "" || at == 0 && (err == nil || text == "@latest"):
		return SchemaName{}, Usagef("the subject is empty")
	case err == nil && n < 1:
		return SchemaName{}, Usagef("%s: versions and ids count from 1", text)
	case err == nil && at < 0:
		return SchemaName{ID: int32(n)}, nil
	case err == nil || at > 0 && text[at+1:] == "latest":
		return SchemaName{Subject: text[:at], Version: int32(n), HasVersion: true}, nil
	}
	return SchemaName{Subject: text}, nil
}

func (n SchemaName) String() string {
	switch {
	case n.ID != 0:
		return fmt.Sprint("schema ", n.ID)
	case n.Version != 0:
		return fmt.Sprintf("%s@%d", n.Subject, n.Version)
	}
	return n.Subject
}

// Path returns the path of the schema in the registry's API.
func (n SchemaName) Path() string {
	switch {
	case n.ID != 0:
		return fmt.Sprint("/schemas/ids/", n.ID)
	case n.Version != 0:
		return fmt.Sprint(rest.SubjectPath(n.Subject), "/versions/", n.Version)
	}
	return rest.SubjectPath(n.Subject) + "/versions/latest"
}
