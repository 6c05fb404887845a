package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/testkit/require"
)

// Nothing connects, because anything may listen at the default address.
func TestAnotherNodeIsSuggestedIfTheDefaultOneIsDown(t *testing.T) {
	var out strings.Builder
	env := &Env{Out: &out, Err: &out}
	env.cluster.unreached = true
	env.noteChoice()
	if !strings.Contains(out.String(), "only this node is down, name another node, such as -b localhost:9093") {
		t.Errorf("got %s", &out)
	}
}

func TestAProfileIsSuggestedIfTheDefaultNodeNeedsTLS(t *testing.T) {
	var out strings.Builder
	env := &Env{Out: &out, Err: &out}
	env.cluster.unreached, env.cluster.needsTLS = true, true
	env.noteChoice()
	if got := out.String(); !strings.Contains(got, "chronik profile create NAME --from-init DIR") || strings.Contains(got, "node") {
		t.Errorf("got %s", got)
	}
}

// Each mix of flags, variables, files and profiles gives one cluster with its own login and token, or a refusal. Nothing connects.
func TestTwoClustersAreNeverMixed(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"profiles": "current: prod\nprofiles:\n  empty: {}\n" +
			"  prod: {brokers: ['p1:9092', 'p2:9092'], settings: {sasl.username: prod}, admin_token_file: token}\n",
		"staging": "bootstrap.servers=SASL_SSL://s:9092\nsasl.username=staging",
		"kcat":    "metadata.broker.list=s:9092\nsasl.username=staging",
		"same":    "bootstrap.servers=P2\nsasl.username=alice",
		"login":   "sasl.username=bob",
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	f := func(variables, line, want string) {
		t.Helper()
		for v := range strings.FieldsSeq("PROFILES_FILE=profiles PROFILE BROKERS " + variables) {
			name, value, set := strings.Cut(v, "=")
			t.Setenv("CHRONIK_"+name, value)
			if !set {
				require.NoError(t, os.Unsetenv("CHRONIK_"+name))
			}
		}
		var out strings.Builder
		env := &Env{Out: &out, Err: &out}
		root := &cobra.Command{Use: "c", RunE: func(*cobra.Command, []string) error {
			found, err := env.target()
			if err == nil {
				fmt.Fprintf(&out, "%s as %s with %q", found, found.Settings["sasl.username"], found.AdminTokenFile)
			}
			return err
		}}
		env.AddFlags(root)
		env.Run(t.Context(), root, append([]string{"--yes"}, strings.Fields(line)...))
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("%s; want %s", &out, want)
		}
	}
	f("", "", `p1:9092,p2:9092 (profile prod) as prod with "token"`)
	f("", "-b s:9092", `s:9092 (--brokers) as  with ""`)
	f("BROKERS=s:9092", "", `s:9092 (CHRONIK_BROKERS) as  with ""`)
	f("BROKERS=s:9092", "--profile prod", "p1:9092,p2:9092 (profile prod) as prod")
	f("PROFILE=prod", "-b s:9092", `s:9092 (--brokers) as  with ""`)
	f("PROFILE=prod BROKERS=p2:9092", "", "p2:9092 (CHRONIK_BROKERS) as prod")
	f("PROFILE=prod BROKERS=s:9092", "",
		"Using s:9092 of CHRONIK_BROKERS, not p1:9092,p2:9092 of profile prod.\ns:9092 (CHRONIK_BROKERS) as prod")
	f("", "--profile prod -b tunnel:1", "Using tunnel:1 of --brokers, not p1:9092,p2:9092 of profile prod.\ntunnel:1 (--brokers) as prod")

	f("", "--command-config staging", `s:9092 (--command-config staging) as staging with ""`)
	f("", "--command-config kcat", `s:9092 (--command-config kcat) as staging with ""`)
	f("", "--command-config same", `p1:9092,p2:9092 (profile prod) as alice with "token"`)
	f("", "--command-config staging --profile prod", "c: profile prod names p1:9092,p2:9092, but --command-config staging names s:9092")
	f("PROFILE=prod", "--command-config staging", "c: profile prod names")
	f("BROKERS=p1:9092", "--command-config staging", "c: CHRONIK_BROKERS names")
	f("", "--command-config staging -b tunnel:1", "Using tunnel:1 of --brokers, not s:9092")

	f("", "--command-config login", "Using p1:9092,p2:9092 of the current profile prod, since --command-config login has no "+
		"bootstrap.servers.\np1:9092,p2:9092 (profile prod) as bob")
	f("PROFILE=prod", "--command-config login", "p1:9092,p2:9092 (profile prod) as bob")
	f("", "--command-config login --profile prod", "p1:9092,p2:9092 (profile prod) as bob")
	f("BROKERS=s:9092", "--command-config login", `s:9092 (CHRONIK_BROKERS) as bob with ""`)
	f("PROFILES_FILE=none", "--command-config login", "localhost:9092 (the default) as bob")

	f("", "--profile empty", "c: profile empty has no brokers")
	for _, flag := range []string{"--profile", "--brokers", "--command-config"} {
		f("", flag+"=", "c: "+flag+" is empty")
	}
	f("BROKERS=s:9092", "--profile=", "c: --profile is empty")
	f("", "--profile= --command-config= -b s:9092", "s:9092 (--brokers)")
	f("", "--brokers= --profile prod", "p1:9092,p2:9092 (profile prod)")
	f("BROKERS=s:9092", "--command-config=", "s:9092 (CHRONIK_BROKERS)")
	f("PROFILES_FILE=none", "--command-config=", "localhost:9092 (the default)")
	f("BROKERS=", "", "Using p1:9092,p2:9092 (profile prod), since CHRONIK_BROKERS is empty.\np1:9092,p2:9092 (profile prod)")
	f("BROKERS=s:9092 PROFILE=", "", "s:9092 (CHRONIK_BROKERS)")
	f("BROKERS=", "--profile prod", "p1:9092,p2:9092 (profile prod)")

	f("", "-b s:9092 --bootstrap-server p1:9092,p2:9092", "p1:9092,p2:9092 (--brokers)")
	f("", "-b s:9092 -b s:9092", "s:9092")
	f("", "-b s:9092 --brokers=", "c: --brokers is empty")
	f("", "--profile empty --profile prod", "p1:9092,p2:9092 (profile prod)")
	f("", "--admin 1=a:1 --admin 1=b:1 --admin-token-file=", "p1:9092,p2:9092 (profile prod)")
}
