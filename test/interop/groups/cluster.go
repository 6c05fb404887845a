package groups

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
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// Fixture is a cluster with the clients and tools that group checks need. The checks mostly wait, so several run at
// once.
type Fixture struct {
	*harness.OwnCluster
	hosts   map[string]*clientproc.Process // by client
	Client  *kgo.Client
	Admin   *kadm.Client
	running errgroup.Group
	java    struct {
		sync.Mutex
		*harness.Toolbox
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

// WithClients runs checks with a process of each of the clients.
func WithClients(o *harness.OwnCluster, clients []string, do func(*Fixture)) {
	r := &Fixture{OwnCluster: o, hosts: map[string]*clientproc.Process{}}
	r.running.SetLimit(groupsAtOnce)
	defer r.close()
	o.Check("clients start", func(c *harness.Check) {
		for _, client := range clients {
			r.hosts[client] = startHost(o, c, client)
		}
		r.java.Toolbox = harness.StartToolbox(c, o.Dir)
		r.Client = r.NewClient(c)
		r.Admin = kadm.NewClient(r.Client)
	})
	if r.Admin != nil {
		do(r)
	}
}

func (r *Fixture) close() {
	for _, host := range r.hosts {
		host.Kill()
	}
	if r.java.Toolbox != nil {
		r.java.Kill()
	}
	if r.Client != nil {
		r.Client.Close()
	}
}

// NewClient returns a client that writes to the partitions that records name. The caller must close it.
func (r *Fixture) NewClient(c *harness.Check, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(r.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	c.NoError(err)
	return client
}

// spawn runs a check in the background, with its own group.
func (r *Fixture) spawn(group, name string, do func(*Group)) {
	r.running.Go(func() error {
		r.Check(group+": "+name, func(c *harness.Check) {
			t := r.NewGroup(c, group)
			defer t.Close()
			do(t)
			t.readJournal()
		})
		return nil
	})
}

// wait returns when the spawned checks have ended. Each reports for itself.
func (r *Fixture) wait() { _ = r.running.Wait() }

// writes sends values to a partition, and waits until they are acknowledged.
func (r *Fixture) writes(by *kgo.Client, topic string, partition int, values ...string) error {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(value)})
	}
	ctx, cancel := context.WithTimeout(r.Ctx, clientproc.AnswerTimeout)
	defer cancel()
	return by.ProduceSync(ctx, records...).FirstErr()
}

// Tool runs one of Kafka's tools. An @ stands for the group id.
func (t *Group) Tool(commandLine string, more ...string) harness.ToolResult {
	t.java.Lock()
	defer t.java.Unlock()
	return t.java.Tool(t.Current, strings.ReplaceAll(commandLine, "@", t.id), append(more, "--bootstrap-server", t.Broker.Addr)...)
}

// ExpectOutput checks that a tool succeeds with a match of each pattern. An @ stands for the group,
// and a space for the gap between columns.
func (t *Group) ExpectOutput(commandLine string, patterns ...string) string {
	expand := strings.NewReplacer("@", t.id, " ", `[ \t]+`, "$", `[ \t]*$`)
	out := t.Tool(commandLine).Succeeds()
	for _, pattern := range patterns {
		t.Current.Matches(out, expand.Replace(pattern))
	}
	return out
}

// configure sets the group's configs, and then creates a topic with the group's name. A node that knows the topic knows
// the configs too.
func (t *Group) configure(partitions int, settings ...string) {
	t.ExpectOutput("configs --alter --group @ --add-config "+strings.Join(settings, ","), `^Completed updating config for group @\.`)
	t.CreateTopics(t.Current, partitions, t.id)
}

// addPartitions gives the group's topic more partitions, and waits until all nodes know them.
func (t *Group) addPartitions(partitions int) {
	t.ExpectOutput(fmt.Sprint("topics --alter --topic @ --partitions ", partitions))
	_, err := t.View.AwaitTopic(t.Ctx, t.id, t.IDs(), func(known []cluster.Partition) error {
		return harness.ErrorUnless(len(known) == partitions, "%d partitions, want %d", len(known), partitions)
	})
	t.Current.NoError(err)
}

func (t *Group) coordinator() (id int) {
	t.await(func() error {
		found := t.Admin.FindGroupCoordinators(t.Ctx, t.id)[t.id]
		id = int(found.NodeID)
		return found.Err
	})
	return id
}

// restartNode restarts a killed node, and waits until it is in the ISR of the topics and of __consumer_offsets.
func (t *Group) restartNode(node int, topics ...string) {
	t.Current.NoError(t.Start(t.Ctx, node))
	for _, topic := range append(topics, "__consumer_offsets") {
		_, err := t.View.AwaitTopic(t.Ctx, topic, t.IDs(), cluster.FullISR)
		t.Current.NoError(err)
	}
}

// adminAddress is in the line that a node logs when it serves.
var adminAddress = regexp.MustCompile(`"admin":"([^"]+)"`)

// AwaitHistory waits until the group's history has these changes in this order, among others. Each
// is a cause, followed by the client id if a member has caused it. Kafka keeps no history.
func (t *Group) AwaitHistory(changes ...string) {
	if t.Options.Kafka > 0 {
		return
	}
	t.await(func() error {
		starts := adminAddress.FindAllStringSubmatch(t.Current.ReadLog(t.Node(t.coordinator())), -1)
		t.Current.NoError(harness.ErrorUnless(starts != nil, "the coordinator has logged no admin address"))
		out := t.Current.Exec(command.Line{Args: []string{"curl", "-sS", "--noproxy", "*",
			"http://" + starts[len(starts)-1][1] + "/groups?group=" + t.id}})
		var page struct {
			Changes []struct {
				Cause    string
				ClientID string `json:"client_id"`
			}
		}
		t.Current.NoError(json.Unmarshal([]byte(out), &page))
		wanted := changes
		for _, change := range slices.Backward(page.Changes) {
			if len(wanted) > 0 && (wanted[0] == change.Cause || wanted[0] == change.Cause+" "+change.ClientID) {
				wanted = wanted[1:]
			}
		}
		return harness.ErrorUnless(len(wanted) == 0, "the history lacks %q: %v", wanted, page.Changes)
	})
}

// decoded stops a node, and returns dump-log's output for an internal topic there.
func (r *Fixture) decoded(c *harness.Check, topic, decoder string) string {
	c.StopNodes(r.Nodes[0])
	files, err := filepath.Glob(filepath.Join(r.Nodes[0].DataDir, topic+"-*", "*.log"))
	c.NoError(err)
	out := c.DumpLog(decoder, "--files", strings.Join(files, ","))
	c.Lacks(out, `isvalid: false`, `Error at offset.*`, `Could not .*`)
	return out
}

// decodedRecord matches a group's record of a type in the output of dump-log.
func decodedRecord(kind int, group, payload string) string {
	return fmt.Sprintf(`key: \{"type":"%d","data":\{"groupId":"%s".* payload: .*%s`, kind, group, payload)
}
