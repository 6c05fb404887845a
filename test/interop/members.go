package interop

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The clients that speak the new group protocols.
const javaClient, rdkafkaClient, franzClient = "java", "librdkafka", "franz"

func installMembers(ctx context.Context, t *tools) error {
	err := errors.Join(installToolbox(ctx, t), installKcat(ctx, t), t.Need(ctx, "curl", "curl"))
	if err != nil || t.built.membersGolang != "" {
		return err
	}
	if t.built.members, err = t.kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "members", "java"), "members-classes"); err != nil {
		return err
	}
	t.built.membersGolang, err = t.buildGo(ctx, "members")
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
//	renew=true    Java's share consumer renews what it holds, at most ten times a second
//
// A record's value tells a share consumer how to acknowledge each delivery, as in "release,accept".
// The last word holds for all later deliveries.
func startHost(o *ownCluster, c *check, client string) *clientProcess {
	args := map[string][]string{
		javaClient:    append(c.tools.kafka.Java("256m", c.tools.built.members), "Members"),
		rdkafkaClient: {c.tools.python, filepath.Join(c.tools.Sources, "members", "python", "confluent_members.py")},
		franzClient:   {c.tools.built.membersGolang},
	}
	host, err := startClientProcess(c.Ctx, client, line{Args: args[client]}, filepath.Join(o.Dir, client+".log"))
	c.NoError(err)
	return host
}

// testGroup is one group and its members. A member's name is its client's, optionally followed by a dash and a suffix.
type testGroup struct {
	*groupCluster
	c       *check
	id      string
	file    *os.File // the journal, which is read on from where the last look ended
	journal *journal
	present map[string]*clientProcess // the members' hosts
}

// newGroup creates a group without members. The caller must close it.
func (r *groupCluster) newGroup(c *check, id string) *testGroup {
	file, err := os.Create(filepath.Join(r.Dir, id+".journal"))
	c.NoError(err)
	return &testGroup{groupCluster: r, c: c, id: id, file: file, journal: newJournal(), present: map[string]*clientProcess{}}
}

// close tells all members to leave. It does not wait, because the check is over.
func (t *testGroup) close() {
	for name, host := range t.present {
		_ = host.tell("leave %s %s", t.file.Name(), name) // it may have been killed
	}
	t.file.Close()
}

// startProcess starts a separate process for a future member. The caller must kill it.
func (t *testGroup) startProcess(name string) *clientProcess {
	client, _, _ := strings.Cut(name, "-")
	t.present[name] = startHost(t.ownCluster, t.c, client)
	return t.present[name]
}

func (t *testGroup) startMember(kind, name string, settings ...string) {
	if client, _, _ := strings.Cut(name, "-"); t.present[name] == nil {
		t.present[name] = t.hosts[client]
	}
	t.command(kind, name, slices.Concat([]string{"bootstrap.servers=" + t.broker.addr, "group.id=" + t.id}, settings)...)
}

func (t *testGroup) command(order, name string, settings ...string) {
	t.c.Note(order + " " + name)
	t.c.NoError(t.present[name].tell("%s %s %s %s", order, t.file.Name(), name, strings.Join(settings, " ")))
}

// leave returns when the members have closed their clients.
func (t *testGroup) leave(names ...string) {
	for _, name := range names {
		t.command("leave", name)
		delete(t.present, name)
	}
	for _, name := range names {
		t.awaitJournal(1, name+" left")
	}
}

// killMember ends a member's separate process with kill -9.
func (t *testGroup) killMember(name string) {
	t.present[name].kill()
	delete(t.present, name)
	t.journal.gone[name] = true
}

// readJournal reads what is new in the journal, and ends the check if that breaks a rule.
func (t *testGroup) readJournal() { t.c.NoError(t.journal.read(t.file, t.c.Note)) }

// await reads the journal and retries until holds succeeds.
func (t *testGroup) await(holds func() error) {
	t.c.within(time.Minute, 100*time.Millisecond, func() error {
		t.readJournal()
		return holds()
	})
}

// awaitJournal waits until at least count lines of the journal begin with a pattern.
func (t *testGroup) awaitJournal(count int, pattern string) {
	t.await(func() error {
		got := t.journal.count(pattern)
		return errorUnless(got >= count, "%d lines of the journal match %s, want %d", got, pattern, count)
	})
}

// expectJournal checks that exactly count lines of the journal begin with a pattern.
func (t *testGroup) expectJournal(count int, pattern string) {
	t.readJournal()
	t.c.Equal("lines of the journal that match "+pattern, t.journal.count(pattern), count)
}
