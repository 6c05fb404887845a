package brokertest

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/balance/remote"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// grown is one node that has got company, as README says: processes with data directories.
type grown struct {
	*testing.T
	layout layout
	kafka  [clusterSize]string
	nodes  [clusterSize]*Process
}

func (g *grown) start(id int, more ...string) {
	g.Helper()
	args := append([]string{
		"--node-id", fmt.Sprint(id), "--advertised-addr", "localhost", "--kafka-port", g.kafka[id-1], "--admin-addr", "none",
		"--data-dir", g.layout.dirs[id-1], "--log-format", "text", "--override", patience, "--override", "offsets.topic.num.partitions=3",
	}, more...)
	g.nodes[id-1] = StartProcess(g, Build(g), args...)
}

// joined is the command line of a node of several.
func (g *grown) joined(id int, peers ...string) []string {
	return append([]string{"raft-cluster", "--raft-addr", "localhost:" + g.layout.raft[id-1]}, peers...)
}

func (g *grown) servers() []string {
	var all []string
	for _, port := range g.kafka {
		all = append(all, "localhost:"+port)
	}
	return all
}

// grow starts one node, fills it, and has two others join and vote.
func grow(t *testing.T) *grown {
	t.Helper()
	g := &grown{T: t, layout: newLayout(t)}
	for i := range g.kafka {
		g.kafka[i] = FreePort(t)
	}
	g.start(1)
	one := kadm.NewClient(Client(t, g.servers()[0], kgo.AllowAutoTopicCreation()))
	if _, err := one.CreateTopic(Context(t), 2, -1, nil, "old"); err != nil {
		t.Fatal(err)
	}
	if err := Client(t, g.servers()[0]).ProduceSync(Context(t), &kgo.Record{Topic: "old", Value: []byte("v")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := one.CommitAllOffsets(Context(t), "readers", kadm.OffsetsFromRecords(kgo.Record{Topic: "old", Offset: 0})); err != nil {
		t.Fatal(err)
	}
	if err := g.nodes[0].Interrupt(Context(t)); err != nil {
		t.Fatal(err)
	}
	g.start(1, g.joined(1)...)
	cluster, err := client.Open(Context(t), client.Options{Servers: g.servers()[:1]})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	for id := 2; id <= clusterSize; id++ {
		g.start(id, g.joined(id, "--peers", "1@localhost:"+g.layout.raft[0])...)
		if err := cluster.AddVoter(Context(t), model.NodeID(id)); err != nil {
			t.Fatal(err)
		}
	}
	return g
}

func (g *grown) balance(o remote.Options) string {
	g.Helper()
	var out strings.Builder
	o.Servers, o.Out = g.servers(), io.MultiWriter(&out, g.Output())
	if err := remote.Run(Context(g), o); err != nil {
		g.Fatal(err)
	}
	return out.String()
}

// Goal: one node that grew to three is safe after one "balance", which says first what it is
// going to do; until then it is warned. Method: the first node dies, and everything is there.
func TestAClusterThatGrewOutlivesItsFirstNode(t *testing.T) {
	g := grow(t)
	for _, p := range g.nodes {
		p.Await(`chronik-server balance makes more partitions=5 topics="[__consumer_offsets old]"`)
	}
	planned := g.balance(remote.Options{DryRun: true})
	if !strings.HasPrefix(planned, "These topics have too few copies, and get more:") || !strings.Contains(planned, "1 -> 3") {
		t.Errorf("planned is\n%s", planned)
	}
	g.balance(remote.Options{})
	if again := g.balance(remote.Options{}); !strings.Contains(again, "Nothing is to be done") {
		t.Errorf("another run plans\n%s", again)
	}
	g.nodes[1].Await("All partitions have several copies")
	g.nodes[0].Kill()

	client := Client(t, "", kgo.SeedBrokers(g.servers()[1:]...), kgo.ConsumeTopics("old"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if read := client.PollFetches(Context(t)); read.NumRecords() != 1 || read.Err() != nil {
		t.Errorf("%d records are left, %v", read.NumRecords(), read.Err())
	}
	if err := client.ProduceSync(Context(t), &kgo.Record{Topic: "old", Value: []byte("w")}).FirstErr(); err != nil {
		t.Error(err)
	}
	offsets, err := kadm.NewClient(client).FetchOffsets(Context(t), "readers")
	if err != nil || len(offsets) == 0 {
		t.Errorf("the group has %v, %v", offsets, err)
	}
}

// Goal: a user who made a topic with one copy, of several nodes, keeps it like that unless somebody
// asks for more; and is told.
func TestACopyThatWasChosenStaysAlone(t *testing.T) {
	c := StartCluster(t, unattendedLogger(t), []int{1, 2, 3})
	admin := kadm.NewClient(c.Client())
	if _, err := admin.CreateTopic(Context(t), 6, 1, nil, "scratch"); err != nil {
		t.Fatal(err)
	}
	for _, node := range c.Nodes { // "balance" asks any of them, and a slow one learns of the topic later
		c.describe(t, node, "scratch")
	}
	run := func(o remote.Options) string {
		t.Helper()
		var out strings.Builder
		o.Servers, o.Out = []string{c.Nodes[0].Addr}, &out
		if err := remote.Run(Context(t), o); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	copies := func() int { return len(c.describe(t, c.Nodes[0], "scratch")[0].isr) }
	before := copies()
	if out := run(remote.Options{}); !strings.Contains(out, "Note: topics that keep few copies, as somebody has chosen or the settings say: scratch;") || copies() != before {
		t.Errorf("it says\n%s", out)
	}
	if out := run(remote.Options{ReplicationFactor: 3}); !strings.Contains(out, "1 -> 3") || copies() <= before {
		t.Errorf("asked for three copies, it says\n%s", out)
	}
}

// Goal: a producer is told why a cluster of two takes nothing while one of them is away, and
// both have said so before.
func TestAClusterOfTwoSaysWhatItCannotDo(t *testing.T) {
	g := &grown{T: t, layout: newLayout(t)}
	for i := range g.kafka {
		g.kafka[i] = FreePort(t)
	}
	binary := Build(t)
	for id := 1; id <= 2; id++ {
		other := 3 - id
		g.nodes[id-1] = Launch(t, binary, "--node-id", fmt.Sprint(id), "--advertised-addr", "localhost", "--kafka-port", g.kafka[id-1], "--admin-addr", "none",
			"--data-dir", g.layout.dirs[id-1], "--log-format", "text", "--override", patience,
			"raft-cluster", "--raft-addr", "127.0.0.1:"+g.layout.raft[id-1], "--peers", fmt.Sprintf("%d@127.0.0.1:%s", other, g.layout.raft[other-1]), "--bootstrap")
	}
	for _, p := range g.nodes[:2] {
		p.Await("A cluster of two nodes cannot lose one")
	}
	topics := []string{"a", "b"} // the leader of one of them has to change
	if _, err := kadm.NewClient(Client(t, g.servers()[0])).CreateTopics(Context(t), 1, -1, nil, topics...); err != nil {
		t.Fatal(err)
	}
	if err := g.nodes[1].Interrupt(Context(t)); err != nil {
		t.Fatal(err)
	}
	g.nodes[0].Await("nothing is served until it is")
	for _, topic := range topics {
		answer := produceTo(t, (&Broker{Addr: g.servers()[0]}).Raw(t), -1, topic, goodBatch(record.CodecNone, []byte("v")))
		if answer.ErrorCode != kerr.NotEnoughReplicas.Code || answer.ErrorMessage == nil ||
			!strings.Contains(*answer.ErrorMessage, "1 of 2 in-sync replicas is there") || !strings.Contains(*answer.ErrorMessage, "a cluster of two nodes") {
			t.Errorf("%s: %+v", topic, answer)
		}
	}
}

// The only voter has nobody to hand the quorum to. Waiting for that would hold up each stop for three seconds.
func TestTheOnlyVoterWaitsForNoSuccessor(t *testing.T) {
	g := &grown{T: t, layout: newLayout(t)}
	g.kafka[0] = FreePort(t)
	g.start(1, g.joined(1, "--bootstrap")...)
	if err := g.nodes[0].Interrupt(Context(t)); err != nil {
		t.Fatal(err)
	}
	if log := g.nodes[0].Log(); strings.Contains(log, "No other voter") || !strings.Contains(log, "Handed leadership over") {
		t.Error(log)
	}
}
