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

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// groupCluster is a cluster with the clients and tools that group checks need. The checks mostly wait, so several run at
// once.
type groupCluster struct {
	*ownCluster
	hosts   map[string]*clientProcess // by client
	client  *kgo.Client
	admin   *kadm.Client
	running errgroup.Group
	java    struct {
		sync.Mutex
		*toolbox
	}
}

// groupsAtOnce is how many group checks run at once. More would starve each other's heartbeats on two cores.
const groupsAtOnce = 6

// fastRebalances returns broker settings with which groups of a type rebalance quickly. Session timeouts stay long,
// unless a check shortens its own.
func fastRebalances(kind string) []string {
	return strings.Fields(strings.ReplaceAll(`offsets.topic.num.partitions=3 group.*.assignment.interval.ms=0
		group.*.heartbeat.interval.ms=300 group.*.min.heartbeat.interval.ms=300 group.*.min.session.timeout.ms=6000`, "*", kind))
}

// withGroupClients runs checks with a process of each of the clients.
func withGroupClients(o *ownCluster, clients []string, do func(*groupCluster)) {
	r := &groupCluster{ownCluster: o, hosts: map[string]*clientProcess{}}
	r.running.SetLimit(groupsAtOnce)
	defer r.close()
	o.check("clients start", func(c *check) {
		for _, client := range clients {
			r.hosts[client] = startHost(o, c, client)
		}
		r.java.toolbox = startToolbox(c, o.Dir)
		r.client = r.newClient(c)
		r.admin = kadm.NewClient(r.client)
	})
	if r.admin != nil {
		do(r)
	}
}

func (r *groupCluster) close() {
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

func (r *groupCluster) newClient(c *check, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(r.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	c.NoError(err)
	return client
}

// spawn runs a check in the background, with its own group.
func (r *groupCluster) spawn(group, name string, do func(*testGroup)) {
	r.running.Go(func() error {
		r.check(group+": "+name, func(c *check) {
			t := r.newGroup(c, group)
			defer t.close()
			do(t)
			t.readJournal()
		})
		return nil
	})
}

// wait returns when the spawned checks have ended. Each reports for itself.
func (r *groupCluster) wait() { _ = r.running.Wait() }

// writes sends values to a partition, and waits until they are acknowledged.
func (r *groupCluster) writes(by *kgo.Client, topic string, partition int, values ...string) error {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(value)})
	}
	ctx, cancel := context.WithTimeout(r.Ctx, answerLimit)
	defer cancel()
	return by.ProduceSync(ctx, records...).FirstErr()
}

// tool runs one of Kafka's tools. An @ stands for the group id.
func (t *testGroup) tool(commandLine string, more ...string) toolResult {
	t.java.Lock()
	defer t.java.Unlock()
	return t.java.tool(t.c, strings.ReplaceAll(commandLine, "@", t.id), append(more, "--bootstrap-server", t.broker.addr)...)
}

// expectOutput checks that a tool succeeds with a match of each pattern. An @ stands for the group,
// and a space for the gap between columns.
func (t *testGroup) expectOutput(commandLine string, patterns ...string) string {
	expand := strings.NewReplacer("@", t.id, " ", `[ \t]+`, "$", `[ \t]*$`)
	out := t.tool(commandLine).succeeds()
	for _, pattern := range patterns {
		t.c.Matches(out, expand.Replace(pattern))
	}
	return out
}

// configure sets the group's configs, and then creates a topic with the group's name. A node that knows the topic knows
// the configs too.
func (t *testGroup) configure(partitions int, settings ...string) {
	t.expectOutput("configs --alter --group @ --add-config "+strings.Join(settings, ","), `^Completed updating config for group @\.`)
	t.createTopics(t.c, partitions, t.id)
}

// addPartitions gives the group's topic more partitions, and waits until all nodes know them.
func (t *testGroup) addPartitions(partitions int) {
	t.expectOutput(fmt.Sprint("topics --alter --topic @ --partitions ", partitions))
	_, err := t.view.AwaitTopic(t.Ctx, t.id, t.IDs(), func(known []cluster.Partition) error {
		return errorUnless(len(known) == partitions, "%d partitions, want %d", len(known), partitions)
	})
	t.c.NoError(err)
}

func (t *testGroup) coordinator() (id int) {
	t.await(func() error {
		found := t.admin.FindGroupCoordinators(t.Ctx, t.id)[t.id]
		id = int(found.NodeID)
		return found.Err
	})
	return id
}

// restartNode restarts a killed node, and waits until it is in the ISR of the topics and of __consumer_offsets.
func (t *testGroup) restartNode(node int, topics ...string) {
	t.c.NoError(t.Start(t.Ctx, node))
	for _, topic := range append(topics, "__consumer_offsets") {
		_, err := t.view.AwaitTopic(t.Ctx, topic, t.IDs(), cluster.FullISR)
		t.c.NoError(err)
	}
}

// adminAddress is in the line that a node logs when it serves.
var adminAddress = regexp.MustCompile(`"admin":"([^"]+)"`)

// awaitHistory waits until the group's history has these changes in this order, among others. Each
// is a cause, followed by the client id if a member has caused it. Kafka keeps no history.
func (t *testGroup) awaitHistory(changes ...string) {
	if t.options.kafka > 0 {
		return
	}
	t.await(func() error {
		starts := adminAddress.FindAllStringSubmatch(t.c.log(t.Node(t.coordinator())), -1)
		t.c.NoError(errorUnless(starts != nil, "the coordinator has logged no admin address"))
		out := t.c.Exec(line{Args: []string{"curl", "-sS", "--noproxy", "*",
			"http://" + starts[len(starts)-1][1] + "/groups?group=" + t.id}})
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
		return errorUnless(len(wanted) == 0, "the history lacks %q: %v", wanted, page.Changes)
	})
}

// decoded stops a node, and returns dump-log's output for an internal topic there.
func (r *groupCluster) decoded(c *check, topic, decoder string) string {
	c.stop(r.Nodes[0])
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
