package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/nodes/cluster"
)

// groupRig is a cluster with all that checks of groups need. They mostly wait, so several run at once.
type groupRig struct {
	*ownCluster
	hosts   map[string]*transactor // by client
	client  *kgo.Client
	admin   *kadm.Client
	running errgroup.Group
	java    struct {
		sync.Mutex
		*toolbox
	}
}

// teamsMax run at once. More would starve each other's heartbeats on two cores.
const teamsMax = 6

// briskGroups are a broker's settings that have groups of a kind settle quickly. Sessions stay
// long, unless a check shortens its own.
func briskGroups(kind string) []string {
	return strings.Fields(strings.ReplaceAll(`offsets.topic.num.partitions=3 group.*.assignment.interval.ms=0
		group.*.heartbeat.interval.ms=300 group.*.min.heartbeat.interval.ms=300 group.*.min.session.timeout.ms=6000`, "*", kind))
}

// withRig runs checks with a process of each of the clients.
func (o *ownCluster) withRig(clients []string, do func(*groupRig)) {
	r := &groupRig{ownCluster: o, hosts: map[string]*transactor{}}
	r.running.SetLimit(teamsMax)
	defer r.close()
	o.check("clients start", func(c *check) {
		for _, client := range clients {
			r.hosts[client] = o.startHost(c, client)
		}
		r.java.toolbox = startToolbox(c, o.Dir)
		r.client = r.newClient(c)
		r.admin = kadm.NewClient(r.client)
	})
	if r.admin != nil {
		do(r)
	}
}

func (r *groupRig) close() {
	for _, host := range r.hosts {
		host.kill()
	}
	if r.java.toolbox != nil {
		r.java.kill()
	}
	if r.client != nil {
		r.client.Close()
	}
}

func (r *groupRig) newClient(c *check, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(r.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))...)
	c.NoError(err)
	return client
}

// spawn runs a check with a group of its own, beside others.
func (r *groupRig) spawn(group, name string, do func(*team)) {
	r.running.Go(func() error {
		r.check(group+": "+name, func(c *check) {
			t := r.team(c, group)
			defer t.disband()
			do(t)
			t.look()
		})
		return nil
	})
}

// wait returns when the spawned checks have ended. Each reports for itself.
func (r *groupRig) wait() { _ = r.running.Wait() }

// patiently is eventually for what takes a session's timeout or several rebalances.
func (c *check) patiently(holds func() error) {
	c.NoError(cluster.Await(c.Ctx, time.Minute, 100*time.Millisecond, func(context.Context) error { return holds() }))
}

// writes sends values to a partition, and waits until they are acknowledged.
func (r *groupRig) writes(by *kgo.Client, topic string, partition int, values ...string) error {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(value)})
	}
	ctx, cancel := context.WithTimeout(r.Ctx, answerLimit)
	defer cancel()
	return by.ProduceSync(ctx, records...).FirstErr()
}

// tool runs one of Kafka's. An @ stands for the group.
func (t *team) tool(commandLine string, more ...string) ending {
	t.java.Lock()
	defer t.java.Unlock()
	return t.java.tool(t.c, strings.ReplaceAll(commandLine, "@", t.id), append(more, "--bootstrap-server", t.broker.addr)...)
}

// prints demands that a tool succeeds with a match of each pattern. An @ stands for the group,
// and a space for the gap between columns.
func (t *team) prints(commandLine string, patterns ...string) string {
	expand := strings.NewReplacer("@", t.id, " ", `[ \t]+`, "$", `[ \t]*$`)
	out := t.tool(commandLine).succeeds()
	for _, pattern := range patterns {
		t.c.Matches(out, expand.Replace(pattern))
	}
	return out
}

// prepares gives the group settings, and then a topic of its name. A node that knows the topic
// knows the settings.
func (t *team) prepares(partitions int, settings ...string) {
	t.prints("configs --alter --group @ --add-config "+strings.Join(settings, ","), `^Completed updating config for group @\.`)
	t.creates(t.c, partitions, t.id)
}

// extends gives the group's topic more partitions, and waits until all nodes know them.
func (t *team) extends(partitions int) {
	t.prints(fmt.Sprint("topics --alter --topic @ --partitions ", partitions))
	_, err := t.view.AwaitTopic(t.Ctx, t.id, t.ids(), func(known []cluster.Partition) error {
		return demand(len(known) == partitions, "%d partitions, want %d", len(known), partitions)
	})
	t.c.NoError(err)
}

func (t *team) coordinator() (id int) {
	t.awaits(func() error {
		found := t.admin.FindGroupCoordinators(t.Ctx, t.id)[t.id]
		id = int(found.NodeID)
		return found.Err
	})
	return id
}

// revives starts a node that was killed, and waits until it is in sync with topics and with the groups.
func (t *team) revives(node int, topics ...string) {
	t.c.NoError(t.Start(t.Ctx, node))
	for _, topic := range append(topics, "__consumer_offsets") {
		_, err := t.view.AwaitTopic(t.Ctx, topic, t.ids(), cluster.Whole)
		t.c.NoError(err)
	}
}

// adminAddress is in the line that a node logs when it serves.
var adminAddress = regexp.MustCompile(`"admin":"([^"]+)"`)

// remembers waits until the group's history has these changes in this order, among others. Each
// is a cause, followed by the client id if a member has caused it. Kafka keeps no history.
func (t *team) remembers(changes ...string) {
	if t.broker.options.kafka > 0 {
		return
	}
	t.awaits(func() error {
		starts := adminAddress.FindAllStringSubmatch(readLog(t.c, t.Node(t.coordinator())), -1)
		t.c.NoError(demand(starts != nil, "the coordinator has logged no admin address"))
		out := t.c.Exec(line{Args: []string{"curl", "-sS", "--noproxy", "*", "http://" + starts[len(starts)-1][1] + "/groups?group=" + t.id}})
		var page struct {
			Changes []struct {
				Cause    string
				ClientID string `json:"client_id"`
			}
		}
		t.c.NoError(json.Unmarshal([]byte(out), &page))
		wanted := changes
		for _, change := range slices.Backward(page.Changes) {
			if len(wanted) > 0 && (wanted[0] == change.Cause || wanted[0] == change.Cause+" "+change.ClientID) {
				wanted = wanted[1:]
			}
		}
		return demand(len(wanted) == 0, "the history lacks %q: %v", wanted, page.Changes)
	})
}

// decoded is what dump-log makes of an internal topic on a node, which it stops for that.
func (r *groupRig) decoded(c *check, topic, decoder string) string {
	_, err := r.Nodes[0].Stop()
	c.NoError(err)
	files, err := filepath.Glob(filepath.Join(r.Nodes[0].DataDir, topic+"-*", "*.log"))
	c.NoError(err)
	out := c.dumpLog(decoder, "--files", strings.Join(files, ","))
	c.Lacks(out, `isvalid: false`, `Error at offset.*`, `Could not .*`)
	return out
}

// decodedRecord matches a group's record of a type in the output of dump-log.
func decodedRecord(kind int, group, payload string) string {
	return fmt.Sprintf(`key: \{"type":"%d","data":\{"groupId":"%s".* payload: .*%s`, kind, group, payload)
}
