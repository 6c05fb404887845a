package profile

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const (
	protocol  = "security.protocol"
	mechanism = "sasl.mechanism"
	keytab    = "sasl.kerberos.keytab"
)

// edit holds the flags of create and alter. The global connection flags are stored in the profile too.
type edit struct {
	env                                          *cli.Env
	fromInit, user, passwordFile, keytab         string
	registry, registryUser, registryPasswordFile string
	set, unset                                   []string
}

func (e *edit) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&e.user, "user", "", "`name` to log in with, by SCRAM-SHA-512 unless sasl.mechanism is set")
	f.StringVar(&e.passwordFile, "password-file", "", "`file` with the password of --user (default: ask, or read standard input)")
	f.StringVar(&e.keytab, "keytab", "", "`file` with the Kerberos keys of the principal --user, in place of a password")
	f.StringVar(&e.registry, "schema-registry", "", "`URL` of an external schema registry, or \""+cli.OwnRegistry+"\" for the cluster's own")
	f.StringVar(&e.registryUser, "schema-registry-user", "", "`name` to log in to that registry with")
	f.StringVar(&e.registryPasswordFile, "schema-registry-password-file", "",
		"`file` with the registry's password (default: ask, or read standard input)")
	f.StringArrayVar(&e.set, "set", nil, "`name=value` of a client setting: security.protocol, ssl.*, sasl.* or schema.registry.*")
}

func createCommand(env *cli.Env) *cobra.Command {
	e := edit{env: env}
	c := &cobra.Command{
		Use:   "create NAME",
		Short: "Store a cluster's connection settings under a name",
		Long: `Store --brokers, --admin, --admin-token-file and a copy of the settings in --command-config
as a profile. Certificates and tokens stay in their files, so renewed ones are used.
The first profile becomes the current one.`,
		Example: `  chronik profile create local --brokers localhost:9092

  # the administrator of a cluster from "chronik-server init", and a user with a password
  chronik profile create secure --from-init secure
  chronik profile create alice --from-init secure --user alice

  # any cluster, by the file that Kafka's tools use
  chronik profile create production -b a.example:9093 --command-config client.properties`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              change(env, "Created", e.create),
	}
	e.addFlags(c)
	c.Flags().StringVar(&e.fromInit, "from-init", "", "`directory` that \"chronik-server init\" has made")
	return c
}

func (e *edit) create(all *cli.Profiles, name string) (err error) {
	if name == "" || name != printable.Text(name) || strings.Contains(name, " ") {
		return cli.Usagef("the name of a profile is one word")
	}
	if _, taken := all.Named[name]; taken {
		return fmt.Errorf("profile %s exists; chronik profile alter changes it", name)
	}
	var p cli.Profile
	if e.fromInit != "" {
		if p, err = fromInit(e.fromInit, e.user != ""); err != nil {
			return fmt.Errorf("--from-init: %w", err)
		}
	}
	if len(all.Named) == 0 {
		all.Named, all.Current = map[string]cli.Profile{}, name
	}
	all.Named[name], err = e.apply(p)
	return err
}

func alterCommand(env *cli.Env) *cobra.Command {
	e := edit{env: env}
	c := &cobra.Command{
		Use:   "alter NAME",
		Short: "Change some settings of a profile, and keep the others",
		Example: `  chronik profile alter local --brokers localhost:9092,localhost:9093
  chronik profile alter local --schema-registry https://registry.example --schema-registry-user alice`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cli.CompleteProfiles,
		RunE: change(env, "Altered", func(all *cli.Profiles, name string) error {
			p, err := all.Get(name)
			if err == nil {
				all.Named[name], err = e.apply(p)
			}
			return err
		}),
	}
	e.addFlags(c)
	c.Flags().StringSliceVar(&e.unset, "unset", nil, "`name` of a client setting to remove")
	return c
}

// apply returns the profile with the flags applied. It fails unless the result is a valid client configuration.
func (e *edit) apply(p cli.Profile) (_ cli.Profile, err error) {
	if err := e.env.ApplyFlags(&p); err != nil {
		return p, err
	}
	if len(p.Brokers) == 0 {
		return p, cli.Usagef("a profile needs --brokers")
	}
	if p.Settings, err = e.settings(p.Settings); err != nil {
		return p, err
	}
	if err := makePathsAbsolute(&p); err != nil {
		return p, err
	}
	if err := checkRegistry(p.Settings); err != nil {
		return p, err
	}
	o, err := client.OptionsOf(p.Settings)
	if err != nil {
		return p, err
	}
	o.Servers, o.Origin = p.Brokers, "--brokers"
	return p, o.Check()
}

// isUsed reports whether a client setting can matter to this program.
func isUsed(name string) bool {
	return name == protocol || strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.") || schemaclient.IsSetting(name)
}

// settings returns the relevant client settings of before, with --unset, --set and --user applied.
func (e *edit) settings(before map[string]string) (map[string]string, error) {
	given, err := cli.ParseSettings(e.set)
	if err != nil {
		return nil, err
	}
	s := map[string]string{}
	for name, value := range before {
		if isUsed(name) {
			s[name] = value
		}
	}
	for _, name := range e.unset {
		if _, ok := s[name]; !ok {
			return nil, fmt.Errorf("--unset: the profile has no %s", name)
		}
		delete(s, name)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !isUsed(name) {
			return nil, cli.Usagef("--set: a profile cannot have %s, only %s, ssl.*, sasl.* and schema.registry.*", name, protocol)
		}
		s[name] = *given[name]
	}
	if err := e.addLogin(s); err != nil {
		return nil, err
	}
	return s, e.addRegistry(s)
}

// addLogin adds the SASL settings for --user, and reads the password.
func (e *edit) addLogin(s map[string]string) error {
	if e.user == "" {
		if e.passwordFile != "" || e.keytab != "" {
			return cli.Usagef("--password-file and --keytab need --user")
		}
		return nil
	}
	// A login is sent without TLS only if the user has chosen that.
	s[protocol] = "SASL_" + strings.TrimPrefix(strings.ToUpper(cmp.Or(s[protocol], "SSL")), "SASL_")
	if e.keytab != "" || strings.EqualFold(s[mechanism], "GSSAPI") {
		if e.passwordFile != "" {
			return cli.Usagef("Kerberos takes no --password-file: give --keytab, or run kinit")
		}
		s[mechanism], s["sasl.kerberos.principal"] = "GSSAPI", e.user
		if e.keytab != "" {
			s[keytab] = e.keytab
			delete(s, "sasl.jaas.config")
		}
		return nil
	}
	password, err := e.env.Password(e.passwordFile)
	if err != nil {
		return err
	}
	s[mechanism] = cmp.Or(s[mechanism], s["sasl.mechanisms"], "SCRAM-SHA-512")
	module, quote := "scram.ScramLoginModule", strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	if strings.EqualFold(s[mechanism], "PLAIN") {
		module = "plain.PlainLoginModule"
	}
	s["sasl.jaas.config"] = fmt.Sprintf(`org.apache.kafka.common.security.%s required username="%s" password="%s";`, module, quote(e.user),
		quote(password))
	return nil
}

// makePathsAbsolute makes the profile's file paths absolute, because a profile is used from any directory.
func makePathsAbsolute(p *cli.Profile) (err error) {
	for name, path := range p.Settings {
		if (strings.HasSuffix(name, ".location") || name == keytab) && path != "" && path != "probe" {
			if p.Settings[name], err = filepath.Abs(path); err != nil {
				return err
			}
		}
	}
	if p.AdminTokenFile != "" {
		p.AdminTokenFile, err = filepath.Abs(p.AdminTokenFile)
	}
	return err
}
