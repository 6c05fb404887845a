package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
)

const defaultBroker = "localhost:9092"

// target is the cluster that a command talks to, and where its addresses and client settings came from.
type target struct {
	Profile
	origin         string  // where the brokers were named; "" for the default
	settingsOrigin string  // "" if there are no settings
	profile        string  // the name of the profile in use, or ""
	profileOrigin  string  // the flag or variable that names it; "" for the current profile
	overruled      *target // the chosen profile, if other brokers replace its own
	registryDoubt  error   // why the settings do not decide which schema registry is meant
	registryOwner  *target // the profile or file that names the registry, if other brokers replace its own
}

// String names the cluster in a question.
func (t target) String() string {
	return fmt.Sprintf("%s (%s)", strings.Join(t.Brokers, ","), cmp.Or(t.origin, "the default"))
}

func (e *Env) target() (target, error) {
	e.found.Do(func() { e.found.target, e.found.err = e.findTarget() })
	return e.found.target, e.found.err
}

// naming is one place that may name a cluster.
type naming struct {
	origin  string
	brokers []string // none: it names no cluster
}

// findTarget takes the cluster from the flags, or else from the environment, or else from the current profile. All places
// that contribute to the connection must name the same cluster, so that neither a command nor a password goes to another.
// For a tunnel, --brokers overrules them, and CHRONIK_BROKERS overrules CHRONIK_PROFILE.
func (e *Env) findTarget() (t target, err error) {
	file, settings, err := e.readCommandConfig()
	if err != nil {
		return t, err
	}
	name, given := e.flags.profile, naming{"--brokers", e.flags.brokers}
	byFlags := name != "" || len(given.brokers) > 0
	if !byFlags {
		name, given = os.Getenv("CHRONIK_PROFILE"), naming{"CHRONIK_BROKERS", client.SplitServers(os.Getenv("CHRONIK_BROKERS"))}
	}
	if err := e.checkEmpty(file, "brokers", "profile"); err != nil {
		return t, err
	}
	byDefault := name == "" && len(given.brokers) == 0
	if name != "" {
		t.profileOrigin = "CHRONIK_PROFILE"
		if byFlags {
			t.profileOrigin = "--profile"
		}
	}
	if name != "" || len(given.brokers) == 0 {
		if name, t.Profile, err = chooseProfile(name, file); err != nil {
			return t, err
		}
	}
	profile := naming{"profile " + name, t.Brokers}
	if byDefault && (name != "" || e.destructive) {
		if err := e.checkEmpty(file, "command-config"); err != nil {
			return t, err
		}
		if name != "" && settings != nil && len(file.brokers) == 0 {
			e.Notef("Using %s of the current %s, since %s has no bootstrap.servers.", strings.Join(t.Brokers, ","), profile.origin, file.origin)
		}
	}
	chosen, err := e.agree(len(given.brokers) > 0, given, profile)
	if err == nil {
		chosen, err = e.agree(len(e.flags.brokers) > 0, chosen, file)
	}
	if err != nil {
		return t, err
	}
	if name != "" && !client.ShareServer(chosen.brokers, profile.brokers) {
		t.overruled = &target{Profile: t.Profile, origin: profile.origin, settingsOrigin: profile.origin}
		if e.destructive {
			t.Admin = nil // they may be of another cluster, which does not answer
		}
	}
	t.registryOwner, t.registryDoubt = e.doubtRegistry(chosen, profile, t.Settings, file, settings)
	t.Brokers, t.origin, t.profile = chosen.brokers, chosen.origin, name
	if name != "" {
		t.settingsOrigin = profile.origin
	}
	if len(t.Brokers) == 0 {
		t.Brokers = []string{cmp.Or(host.This().NodeAddress(), defaultBroker)}
	}
	if settings != nil {
		t.Settings, t.settingsOrigin = settings, file.origin
	}
	var deciding []string
	if !byFlags && len(file.brokers) == 0 {
		deciding = []string{"CHRONIK_BROKERS"}
		if len(given.brokers) == 0 {
			deciding = append(deciding, "CHRONIK_PROFILE")
		}
	}
	if name != "" {
		deciding = append(deciding, "CHRONIK_PROFILES_FILE")
	}
	if err := e.checkEmptyVariables(t, deciding); err != nil {
		return t, err
	}
	return t, e.applyAdminFlags(&t.Profile)
}

// checkEmptyVariables looks for a variable that is set but empty, among those that would have chosen another cluster. That is a
// common way to unset one, and also what an unset shell variable gives, so only a destructive command refuses it.
func (e *Env) checkEmptyVariables(t target, names []string) error {
	for _, name := range names {
		switch value, set := os.LookupEnv(name); {
		case !set || strings.Trim(value, ", \t") != "":
		case e.destructive:
			return Usagef("%s is empty, so this would go to %s; give it a value, or unset it", name, t)
		default:
			e.Notef("Using %s, since %s is empty.", t, name)
			return nil
		}
	}
	return nil
}

// checkEmpty refuses an empty flag, as from a shell variable that is not set, unless another flag names the cluster.
func (e *Env) checkEmpty(file naming, flags ...string) error {
	for _, flag := range flags {
		if e.flags.empty[flag] && e.flags.profile == "" && len(e.flags.brokers)+len(file.brokers) == 0 {
			return Usagef("--%s is empty, and no other flag names the cluster", flag)
		}
	}
	return nil
}

// readCommandConfig reads the file of --command-config. Without the flag, the settings are nil.
func (e *Env) readCommandConfig() (naming, map[string]string, error) {
	if e.flags.commandConfig == "" {
		return naming{}, nil, nil
	}
	settings, err := client.ReadSettings(e.flags.commandConfig)
	if err != nil {
		return naming{}, nil, fmt.Errorf("--command-config: %w", err)
	}
	return naming{"--command-config " + e.flags.commandConfig, client.ServersOf(settings)}, settings, nil
}

// chooseProfile returns the named profile, or else the current one, unless the file names another cluster. The name is ""
// if no profile applies.
func chooseProfile(name string, file naming) (string, Profile, error) {
	all, err := LoadProfiles()
	if name == "" && (len(file.brokers) == 0 || client.ShareServer(file.brokers, all.Named[all.Current].Brokers)) {
		name = all.Current
	}
	if err != nil || name == "" {
		return "", Profile{}, err
	}
	p, err := all.Get(name)
	if err == nil && len(p.Brokers) == 0 {
		err = fmt.Errorf("profile %s has no brokers; set them with %s", name, printable.Command("chronik profile alter %s --brokers HOST:PORT", name))
	}
	return name, p, err
}

// agree returns the first of two places that names a cluster. It fails if the second names another, unless the first overrules it.
func (e *Env) agree(overrules bool, first, second naming) (naming, error) {
	ours, theirs := strings.Join(first.brokers, ","), strings.Join(second.brokers, ",")
	switch {
	case ours == "" && theirs == "":
		return naming{}, nil
	case ours == "":
		return second, nil
	case theirs == "" || client.ShareServer(first.brokers, second.brokers):
	case overrules:
		e.Notef("Using %s of %s, not %s of %s.", ours, first.origin, theirs, second.origin)
	default:
		return first, Usagef("%s names %s, but %s names %s; leave one out, or add --brokers if they are the same cluster",
			first.origin, ours, second.origin, theirs)
	}
	return first, nil
}

// ApplyFlags overrides the parts of a profile that were given as global flags.
func (e *Env) ApplyFlags(p *Profile) error {
	file, settings, err := e.readCommandConfig()
	if err != nil {
		return err
	}
	if settings != nil {
		p.Settings = settings
	}
	own := naming{"the profile", p.Brokers}
	if len(e.flags.brokers) > 0 {
		own = naming{"--brokers", client.SplitServers(strings.Join(e.flags.brokerLists, ","))}
	}
	chosen, err := e.agree(len(e.flags.brokers) > 0, own, file)
	if err != nil {
		return err
	}
	p.Brokers = chosen.brokers
	return e.applyAdminFlags(p)
}

func (e *Env) applyAdminFlags(p *Profile) error {
	if len(e.flags.admin) > 0 {
		p.Admin = e.flags.admin
	}
	p.AdminTokenFile = cmp.Or(e.flags.adminTokenFile, p.AdminTokenFile)
	_, err := parseAdmins(p.Admin)
	return err
}

// Principal returns the principal of this run's login, or "" if that is not known.
func (e *Env) Principal() string {
	t, err := e.target()
	if err != nil {
		return ""
	}
	return client.PrincipalOf(t.Settings)
}
