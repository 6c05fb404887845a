package interop

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/nodes/command"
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
	program := filepath.Join(t.Cache, "members")
	err = command.Succeed(ctx, line{Dir: t.checkout(), Limit: command.InstallMax, Args: []string{"go", "build", "-o", program, "./test/clients/members/golang"}})
	if err == nil {
		t.built.membersGolang = program
	}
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
// A record's value tells a share consumer its verdict for each delivery, as in "release,accept".
// The last verdict holds for all later deliveries.
func (o *ownCluster) startHost(c *check, client string) *transactor {
	args := map[string][]string{
		javaClient:    append(c.tools.kafka.Java("256m", c.tools.built.members), "Members"),
		rdkafkaClient: {c.tools.python, filepath.Join(c.tools.Sources, "members", "python", "confluent_members.py")},
		franzClient:   {c.tools.built.membersGolang},
	}
	host, err := startTransactor(c.Ctx, client, line{Args: args[client]}, filepath.Join(o.Dir, client+".log"))
	c.NoError(err)
	return host
}

// team is one group and its members. A member's name is its client, then a dash and more if need be.
type team struct {
	*groupRig
	c       *check
	id      string
	file    *os.File // the journal, which is read on from where the last look ended
	journal *journal
	present map[string]*transactor // the members' hosts
}

// team begins a group. Its caller disbands it.
func (r *groupRig) team(c *check, id string) *team {
	file, err := os.Create(filepath.Join(r.Dir, id+".journal"))
	c.NoError(err)
	return &team{groupRig: r, c: c, id: id, file: file, journal: newJournal(), present: map[string]*transactor{}}
}

// disband does not wait: the check is over.
func (t *team) disband() {
	for name, host := range t.present {
		_ = host.tell("leave %s %s", t.file.Name(), name) // it may have been killed
	}
	t.file.Close()
}

// apart gives a member that is yet to start a process of its own. Its caller kills it.
func (t *team) apart(name string) *transactor {
	client, _, _ := strings.Cut(name, "-")
	t.present[name] = t.startHost(t.c, client)
	return t.present[name]
}

func (t *team) starts(kind, name string, settings ...string) {
	if client, _, _ := strings.Cut(name, "-"); t.present[name] == nil {
		t.present[name] = t.hosts[client]
	}
	t.orders(kind, name, slices.Concat([]string{"bootstrap.servers=" + t.broker.addr, "group.id=" + t.id}, settings)...)
}

func (t *team) orders(order, name string, settings ...string) {
	t.c.Note(order + " " + name)
	t.c.NoError(t.present[name].tell("%s %s %s %s", order, t.file.Name(), name, strings.Join(settings, " ")))
}

// leaves returns when the members have closed their clients.
func (t *team) leaves(names ...string) {
	for _, name := range names {
		t.orders("leave", name)
		delete(t.present, name)
	}
	for _, name := range names {
		t.notes(1, name+" left")
	}
}

// kills ends a member that runs apart with kill -9.
func (t *team) kills(name string) {
	t.present[name].kill()
	delete(t.present, name)
	t.journal.gone[name] = true
}

// look reads what is new in the journal, and ends the check if that breaks a rule.
func (t *team) look() { t.c.NoError(t.journal.read(t.file, t.c.Note)) }

// awaits looks until a condition holds.
func (t *team) awaits(holds func() error) {
	t.c.patiently(func() error {
		t.look()
		return holds()
	})
}

// notes waits until at least so many lines of the journal begin with a pattern.
func (t *team) notes(count int, pattern string) {
	t.awaits(func() error {
		got := t.journal.count(pattern)
		return demand(got >= count, "%d lines of the journal match %s, want %d", got, pattern, count)
	})
}

// noted demands that exactly so many lines of the journal begin with a pattern.
func (t *team) noted(count int, pattern string) {
	t.look()
	t.c.Equal("lines of the journal that match "+pattern, t.journal.count(pattern), count)
}
