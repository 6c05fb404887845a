package groups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// The clients that speak the new group protocols.
const JavaClient, RdkafkaClient, FranzClient = "java", "librdkafka", "franz"

// Install installs Kafka's tools, and builds the programs that host group members.
func Install(ctx context.Context, t *toolchain.Tools) error {
	err := errors.Join(toolchain.InstallToolbox(ctx, t), toolchain.InstallKcat(ctx, t), t.Need(ctx, "curl", "curl"))
	if err != nil || t.Built.MembersGolang != "" {
		return err
	}
	if t.Built.Members, err = t.Kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "members", "java"), "members-classes"); err != nil {
		return err
	}
	t.Built.MembersGolang, err = t.BuildGo(ctx, "members")
	return err
}

// startHost starts a process that runs any number of members of one client. Its caller kills it.
// The programs are below test/clients/members. They take these lines, and answer in the journal:
//
//	consume JOURNAL NAME SETTING…  starts a consumer
//	share JOURNAL NAME SETTING…    starts a share consumer
//	stall JOURNAL NAME             a consumer stops polling; a share consumer holds its next records
//	resume JOURNAL NAME
//	leave JOURNAL NAME
//
// Settings have librdkafka's names. These are the programs' own:
//
//	topics=A,B    the subscription; a regular expression begins with ^
//	copy=TOPIC    writes the offset of each record there, and commits in the same transaction
//	stalled=true  a share consumer is stalled from its start
//	meanwhile=X   while it is stalled, Java's share consumer will renew (at most ten times a second), release or hold its records
//
// A record's value tells a share consumer how to acknowledge each delivery, as in "release,accept".
// The last word holds for all later deliveries.
func startHost(o *harness.OwnCluster, c *harness.Check, client string) *clientproc.Process {
	args := map[string][]string{
		JavaClient:    append(c.Tools.Kafka.Java("256m", c.Tools.Built.Members), "Members"),
		RdkafkaClient: {c.Tools.Python, filepath.Join(c.Tools.Sources, "members", "python", "confluent_members.py")},
		FranzClient:   {c.Tools.Built.MembersGolang},
	}
	host, err := clientproc.Start(c.Ctx, client, command.Line{Args: args[client]}, filepath.Join(o.Dir, client+".log"))
	c.NoError(err)
	return host
}

// Group is one group and its members. A member's name is its client's, optionally followed by a dash and a suffix.
type Group struct {
	*Fixture
	Current *harness.Check // the check that the group's methods report to
	id      string
	file    *os.File // the journal, which is read on from where the last look ended
	journal *journal
	present map[string]*clientproc.Process // the members' hosts
}

// NewGroup creates a group without members. The caller must close it.
func (r *Fixture) NewGroup(c *harness.Check, id string) *Group {
	file, err := os.Create(filepath.Join(r.Dir, id+".journal"))
	c.NoError(err)
	return &Group{Fixture: r, Current: c, id: id, file: file, journal: newJournal(), present: map[string]*clientproc.Process{}}
}

// Close tells all members to leave. It does not wait, because the check is over.
func (t *Group) Close() {
	for name, host := range t.present {
		_ = host.Send("leave %s %s", t.file.Name(), name) // it may have been killed
	}
	t.file.Close()
}

// startProcess starts a separate process for a future member. The caller must kill it.
func (t *Group) startProcess(name string) *clientproc.Process {
	client, _, _ := strings.Cut(name, "-")
	t.present[name] = startHost(t.OwnCluster, t.Current, client)
	return t.present[name]
}

func (t *Group) startMember(kind, name string, settings ...string) {
	if client, _, _ := strings.Cut(name, "-"); t.present[name] == nil {
		t.present[name] = t.hosts[client]
	}
	t.command(kind, name, slices.Concat([]string{"bootstrap.servers=" + t.Broker.Addr, "group.id=" + t.id}, settings)...)
}

func (t *Group) command(order, name string, settings ...string) {
	t.Current.Note(order + " " + name)
	t.Current.NoError(t.present[name].Send("%s %s %s %s", order, t.file.Name(), name, strings.Join(settings, " ")))
}

// Leave returns when the members have closed their clients.
func (t *Group) Leave(names ...string) {
	for _, name := range names {
		t.command("leave", name)
		delete(t.present, name)
	}
	for _, name := range names {
		t.awaitJournal(1, name+" left")
	}
}

// killMember ends a member's separate process with kill -9.
func (t *Group) killMember(name string) {
	t.present[name].Kill()
	delete(t.present, name)
	t.journal.gone[name] = true
}

// readJournal reads what is new in the journal, and ends the check if that breaks a rule.
func (t *Group) readJournal() { t.Current.NoError(t.journal.read(t.file, t.Current.Note)) }

// await reads the journal and retries until holds succeeds.
func (t *Group) await(holds func() error) {
	t.Current.Within(time.Minute, 100*time.Millisecond, func() error {
		t.readJournal()
		return holds()
	})
}

// awaitJournal waits until at least count lines of the journal begin with a pattern.
func (t *Group) awaitJournal(count int, pattern string) {
	t.await(func() error {
		got := t.journal.count(pattern)
		return harness.ErrorUnless(got >= count, "%d lines of the journal match %s, want %d", got, pattern, count)
	})
}

// expectJournal checks that exactly count lines of the journal begin with a pattern.
func (t *Group) expectJournal(count int, pattern string) {
	t.readJournal()
	t.Current.Equal("lines of the journal that match "+pattern, t.journal.count(pattern), count)
}
