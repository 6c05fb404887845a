package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// consent is what a destructive command does without --yes and without a terminal.
type consent int

const (
	asks     consent = iota // it stops at its question
	refuses                 // it has nothing to do, or fails, in the state of these clusters; its own script has its question
	proceeds                // it has no question
	local                   // it has no question, and reaches no cluster
)

// destructiveTable has a valid command line for each destructive command. A selector's value is written with "=".
var destructiveTable = []struct {
	line string
	consent
}{
	{"topic alter orders --partitions=9", asks},
	{"topic trim orders --partitions=0 --before=2", asks},
	{"topic delete orders", asks},
	{"topic undelete gone", proceeds},
	{"group seek billing --topic=orders --to=end", asks},
	{"group undo billing", asks},
	{"group delete billing --topic=orders", asks},
	{"group config set billing share.retry.backoff.ms=1", proceeds},
	{"group config unset billing share.retry.backoff.ms", proceeds},
	{"txn abort --topic=orders --partition=0 --start-offset=0", refuses},
	{"schema delete orders-value --permanent", asks},
	{"schema compatibility --set=none", asks},
	{"schema mode --set=readonly", asks},
	{"restore saved orders --rename=orders=restored", proceeds},
	{"apply absent.yaml --allow-data-loss", asks},
	{"log repair orders-0 --end=9", local},
	{"mirror update dr --rate=1", proceeds},
	{"mirror pause dr", proceeds},
	{"mirror resume dr --topics=copied --recopy", asks},
	{"mirror delete dr", asks},
	{"mirror promote dr --topics=copied", proceeds},
	{"mirror failover dr --topics=copied --keep-all", asks},
	{"mirror reverse dr --topics=copied", refuses},
	{"mirror drill start dr --topics=copied", refuses},
	{"mirror drill end dr", refuses},
	{"mirror unfence dr --topics=copied", proceeds},
	{"cluster balance --topics=orders --throttle=9", proceeds},
	{"cluster elect orders --unclean", refuses},
	{"cluster upgrade", refuses},
	{"cluster restore --from=file:///none --take-over", refuses},
	{"cluster restore --from=file:///none --delete-old-points", refuses},
	{"cluster verify orders --accept-loss", refuses},
	{"cluster store accept --allow-loss", refuses},
	{"cluster config set log.retention.ms=1", proceeds},
	{"cluster config unset log.retention.ms", proceeds},
	{"cluster quorum add-controller 2", proceeds},
	{"cluster quorum remove-controller 1", proceeds},
	{"cluster quorum unregister-broker 1", proceeds},
	{"node join 2", refuses},
	{"node cordon 1", refuses},
	{"node uncordon 1", refuses},
	{"node drain 1", refuses},
	{"node remove 1", refuses},
	{"node replace 1 2", refuses},
	{"acl create --principal=alice --topic=orders --operation=all --deny", proceeds},
	{"acl delete --principal=alice --topic=orders", asks},
	{"quota set --user=alice producer_byte_rate=1", proceeds},
	{"quota delete --user=alice producer_byte_rate", proceeds},
	{"user alter alice --password-file=password", proceeds},
	{"user delete alice", asks},
	{"user group add team bob", proceeds},
	{"user group remove team alice", proceeds},
	{"user group delete team", asks},
	{"client metrics set all interval.ms=1000", proceeds},
	{"client metrics delete all", proceeds},
	{"policy set orders partitions.max=1", proceeds},
	{"policy delete orders partitions.max", proceeds},
	{"profile alter prod --set=security.protocol=SSL", local},
	{"profile delete prod", local},
}

// harmlessCommands only read, or add something that did not exist.
const harmlessCommands = `acl explain, acl list, backup, cheat, client list, client metrics list, cluster config get, cluster config list,
cluster health, cluster info, cluster quorum describe, doctor, group config list, group describe, group history, group list,
log dump, log verify, mirror check, mirror create, mirror list, mirror status, mirror verify, node list, policy describe, policy list,
export, plan, profile create, profile describe, profile list, profile use, quota list,
schema check, schema diff, schema import, schema list, schema register, schema show, topic analyze, topic consume,
topic create, topic describe, topic grep, topic list, topic produce, txn describe, txn find-hanging, txn list, user create,
user group describe, user group list, user list, version`

func commandOf(t *testing.T, line string) (c *cobra.Command, rest []string) {
	c, rest, err := newRoot(&cli.Env{}).Find(strings.Fields(line))
	require.NoError(t, err)
	return c, rest
}

func TestEveryCommandIsDestructiveOrHarmless(t *testing.T) {
	listed := map[string]bool{} // true: as destructive
	for path := range strings.SplitSeq(harmlessCommands, ",") {
		listed["chronik "+strings.TrimSpace(path)] = false
	}
	for _, row := range destructiveTable {
		c, _ := commandOf(t, row.line)
		listed[c.CommandPath()] = true
	}
	eachCommand(newRoot(&cli.Env{}), func(c *cobra.Command) {
		switch destructive, ok := listed[c.CommandPath()]; {
		case !ok && !c.HasSubCommands():
			t.Errorf("add %s to destructiveTable or to harmlessCommands", c.CommandPath())
		case destructive != cli.IsDestructive(c):
			t.Errorf("destructiveCommands and destructiveTable disagree about %s", c.CommandPath())
		}
	})
}

// twoClusters are production, which the current profile names, and staging. Both have the same things.
type twoClusters struct {
	*testing.T
	prod, staging oneNode
}

func (w twoClusters) run(args ...string) (code int, said string) {
	var out strings.Builder
	env := &cli.Env{In: strings.NewReader("a\nb\nc\n"), Out: &out, Err: &out}
	return env.Run(w.Context(), newRoot(env), args), out.String()
}

// must runs a command that has to succeed, and returns its output.
func (w twoClusters) must(line string) string {
	w.Helper()
	code, said := w.run(strings.Fields(line)...)
	if code != 0 {
		w.Fatalf("%s: %s", line, said)
	}
	return said
}

// oneNode is a cluster of one node, which runs until the test ends.
type oneNode struct {
	addr, registry string
	mirrors        mirrors.Client
}

// startNode starts a process. A node inside this program would slow down each of its thousands of runs as chronik.
func startNode(t *testing.T) oneNode {
	server, err := buildServer()
	require.NoError(t, err)
	port, err := nodes.FreePort()
	require.NoError(t, err)
	httpAddr := fmt.Sprint("127.0.0.1:", port)
	c, err := cluster.OneChronik(server, "offsets.topic.num.partitions=1", "http.addr="+httpAddr, "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close(false)) })
	n := c.Node(1)
	require.NoError(t, n.Start())
	require.NoError(t, n.AwaitReady(t.Context()))
	admin, err := client.New(client.Options{Servers: []string{n.Addr}, Timeout: waitMax})
	require.NoError(t, err)
	t.Cleanup(admin.Close)
	return oneNode{n.Addr, "http://" + httpAddr, mirrors.Client{Cluster: admin}}
}

func startTwoClusters(t *testing.T) twoClusters {
	w, source := twoClusters{t, startNode(t), startNode(t)}, startNode(t)
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	for _, name := range []string{"CHRONIK_BROKERS", "CHRONIK_PROFILE", "CHRONIK_PROFILES_FILE"} {
		t.Setenv(name, "")
		require.NoError(t, os.Unsetenv(name))
	}
	for name, text := range map[string]string{
		"password": "secret", "s.avsc": `"string"`, "staging": "bootstrap.servers=" + w.staging.addr, "absent.yaml": "topics: {orders: {absent: true}}",
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	w.must("topic create copied -p 1 -b " + source.addr)
	w.must("profile create prod -b " + w.prod.addr + " --schema-registry " + w.prod.registry)
	w.must("profile create staging -b " + w.staging.addr)
	for _, b := range []oneNode{w.prod, w.staging} {
		for _, line := range []string{
			"topic create orders gone -p 2", "topic delete gone", "topic produce orders -p 0", "group seek billing -t orders --to +1",
			"group seek billing --to +2", "schema register orders-value s.avsc", "user create alice --password-file password",
			"acl create --principal alice --topic orders --consumer", "quota set --user alice producer_byte_rate=9", "user group add team alice",
			"cluster config set log.retention.ms=9w", "client metrics set all interval.ms=9000", "group config set billing share.retry.backoff.ms=9s",
			"policy set orders partitions.max=99",
		} {
			w.must(line + " --yes -b " + b.addr)
		}
		spec := model.MirrorSpec{Source: []string{source.addr}, NoSchemas: true, NoACLs: true, NoQuotas: true}
		_, err := b.mirrors.Create(t.Context(), "dr", mirrorjob.Create{Spec: spec}, nil)
		require.NoError(t, err)
	}
	w.must("backup saved orders")
	return w
}

// state returns all that the commands of the table could change.
func (w twoClusters) state() string {
	state := w.must("profile list --format json") + w.must("profile describe prod")
	for _, b := range []oneNode{w.prod, w.staging} {
		for _, line := range []string{
			"topic list", "topic describe orders", "topic consume orders -e", "group history billing", "schema list", "schema mode",
			"schema compatibility", "user list", "user group list", "acl list", "quota list", "cluster config list", "client metrics list",
			"group config list billing",
			"policy list",
		} {
			state += w.must(line + " -b " + b.addr)
		}
		mirror, err := b.mirrors.Status(w.Context(), "dr")
		require.NoError(w, err)
		state += fmt.Sprintln(mirror.Spec, mirror.Topics[0].Phase, strings.Contains(w.must("node list -b "+b.addr), " cordoned "))
	}
	return state
}

// refused expects a usage error with a text. The line has the variables that come before it, and _ for an empty word.
func (w twoClusters) refused(want, line string) {
	w.Helper()
	args := strings.Fields(line)
	for ; strings.HasPrefix(args[0], "CHRONIK_"); args = args[1:] {
		name, value, _ := strings.Cut(args[0], "=")
		require.NoError(w, os.Setenv(name, value))
		defer func() { require.NoError(w, os.Unsetenv(name)) }()
	}
	for i := range args {
		if args[i] == "_" {
			args[i] = ""
		}
	}
	if code, said := w.run(append(args, "--yes")...); code != 2 || !strings.Contains(said, want) {
		w.Errorf("%s: exit %d, want %q in: %s", line, code, want, said)
	}
}

// slipsOfFlags tries each flag and argument of a command empty, without a value, and twice.
func (w twoClusters) slipsOfFlags(line string) {
	c, rest := commandOf(w.T, line)
	for i, word := range rest {
		name, value, hasValue := strings.Cut(strings.TrimPrefix(word, "--"), "=")
		switch f := c.Flag(name); {
		case word[0] != '-':
			emptied := slices.Replace(slices.Clone(rest), i, i+1, "_")
			if c.Parent().Name() != "group" { // where it is a valid id
				w.refused("", strings.TrimPrefix(c.CommandPath(), "chronik ")+" "+strings.Join(emptied, " "))
			}
		case hasValue && !strings.ContainsAny(f.Value.Type(), "SA"): // no Slice, Array or stringToString, whose values add up
			w.refused("twice", fmt.Sprintf("%s --%s=%s", line, name, map[bool]string{true: "2", false: "1"}[value == "1"]))
		}
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.NoOptDefVal != "" {
			return
		}
		w.refused("", line+" --"+f.Name) // it takes --yes
		if c.CommandPath() != "chronik mirror update" || !slices.Contains(removedIfEmpty, f.Name) {
			without := slices.DeleteFunc(strings.Fields(line), func(word string) bool { return strings.HasPrefix(word, "--"+f.Name+"=") })
			w.refused("", strings.Join(without, " ")+" --"+f.Name+" _")
		}
	})
}

// removedIfEmpty has the flags of "mirror update" whose empty value removes the stored one.
var removedIfEmpty = []string{"topics", "exclude-topics", "groups", "exclude-groups", "schema-registry", "schema-topic"}

// slipsOfPlace tries the ways to name one cluster or registry and mean another.
func (w twoClusters) slipsOfPlace(line string) {
	prod, staging := w.prod.addr, w.staging.addr
	for _, slip := range [][3]string{
		{"twice", "", "-b " + prod + " -b " + staging},
		{"twice", "", "--profile prod --profile staging"},
		{"--brokers is empty", "", "-b _"},
		{"--brokers is empty", "", "--profile prod -b ,"},
		{"--profile is empty", "", "--profile _"},
		{"--command-config is empty", "", "--command-config _"},
		{"no value", "", "-b"},
		{"CHRONIK_BROKERS is empty", "CHRONIK_BROKERS=", ""},
		{"CHRONIK_BROKERS is empty", "CHRONIK_BROKERS= CHRONIK_PROFILE=prod", ""},
		{"CHRONIK_PROFILE is empty", "CHRONIK_PROFILE=", ""},
		{"CHRONIK_PROFILES_FILE is empty", "CHRONIK_PROFILES_FILE=", ""},
		{"name only one", "", "-b " + prod + "," + staging},
		{"profile prod", "", "--profile prod -b " + staging},
		{"profile staging", "", "--profile staging -b " + prod},
		{"profile prod", "CHRONIK_PROFILE=prod CHRONIK_BROKERS=" + staging, ""},
		{"leave one out", "", "--profile prod --command-config staging"},
		{"leave one out", "CHRONIK_BROKERS=" + prod, "--command-config staging"},
	} {
		w.refused(slip[0], slip[1]+" "+line+" "+slip[2])
	}
	if strings.HasPrefix(line, "schema") {
		w.refused("--schema-registry is empty", line+" --schema-registry _")
		w.refused("twice", line+" --schema-registry cluster --schema-registry "+w.staging.registry)
		w.refused("say which registry", line+" --profile prod --command-config password")
	}
}

// checkHarmlessMixes tries the command lines that look like slips, but name one cluster.
func (w twoClusters) checkHarmlessMixes() {
	prod, staging := w.prod.addr, w.staging.addr
	w.must("topic trim orders --all --dry-run -b 127.0.0.1:0," + prod + " -b " + prod)

	// Through a tunnel, a profile's registry and admin addresses apply, though its own brokers cannot be reached.
	pages := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, "the profile's") }))
	defer pages.Close()
	w.must("profile create far -b 127.0.0.1:0 --schema-registry " + w.prod.registry + " --admin 1=" + pages.URL)
	if said := w.must("schema list --profile far -b " + prod); !strings.Contains(said, "Using the registry 127.0.0.1:") {
		w.Error(said)
	}
	w.refused("say which registry", "schema delete orders-value --profile far -b "+prod)
	w.refused("say which registry", "schema list --profile prod -b "+staging)
	if page := w.adminPage("--profile", "far", "-b", prod); page != "the profile's" {
		w.Errorf("through a tunnel, the page is %q", page)
	}
}

// adminPage returns a page of node 1, as a command with these flags gets it.
func (w twoClusters) adminPage(flags ...string) string {
	var page []byte
	env := &cli.Env{Out: io.Discard, Err: io.Discard}
	root := &cobra.Command{RunE: func(c *cobra.Command, _ []string) error { return env.Admin(c.Context(), 1, "/healthz", &page) }}
	env.AddFlags(root)
	env.Run(w.Context(), root, flags)
	return string(page)
}

func TestASlipDestroysNothing(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // each run builds all commands anew, and the heap is small
	w := startTwoClusters(t)
	before := w.state()
	for _, row := range destructiveTable {
		w.slipsOfFlags(row.line)
		if row.consent != local {
			w.slipsOfPlace(row.line)
		}
		if row.consent == asks || row.consent == refuses {
			code, said := w.run(strings.Fields(row.line + " --profile staging")...)
			asked := code == 1 && strings.Contains(said, "Cluster "+w.staging.addr+" (profile staging): ")
			if code == 2 || row.consent == asks && !asked {
				t.Errorf("%s: exit %d: %s", row.line, code, said)
			}
		}
	}
	week := time.Now().AddDate(0, 0, -7)
	for _, when := range []any{
		week.UnixMicro(), week.UnixNano(), week.Format("20060102150405"), week.Format("20060102"), "-7", "+7d", "",
		time.Now().Add(time.Hour).Format(time.RFC3339),
	} {
		for _, line := range []string{"topic trim orders --before=@", "group seek billing --to=@", "cluster restore --from=file:///none --at=@"} {
			w.refused("", fmt.Sprint(line, when))
		}
	}
	w.refused("octal", "topic trim orders --all -p 010")
	w.refused("empty item", "mirror failover dr --topics copied,")
	for _, line := range []string{"topic trim orders -p 0 --yes --before", "group seek billing --yes --to"} {
		if code, said := w.run(strings.Fields(fmt.Sprint(line, " ", week.UnixMilli()))...); code != 1 || !strings.Contains(said, "@TIME") {
			t.Errorf("%s a time without @: exit %d: %s", line, code, said)
		}
	}
	if after := w.state(); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}

	w.checkHarmlessMixes()

	// A question names the registry that is reached, and a profile still works with other addresses of its cluster.
	if _, said := w.run("schema", "delete", "orders-value"); !strings.Contains(said, "Registry "+strings.TrimPrefix(w.prod.registry, "http://")) {
		t.Error(said)
	}
	w.must("profile alter staging -b 127.0.0.1:0")
	w.must("topic trim orders --all --yes --profile staging -b " + w.staging.addr)
	if w.state() == before || w.must("topic consume orders -e") != "a\nb\nc\n" {
		t.Error("the trim has not gone to staging alone")
	}
}
