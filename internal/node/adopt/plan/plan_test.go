package plan

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/txnrecovery"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/testkit/require"
)

type nodes = []model.NodeID

// logs has the replicas of partition t-0 by broker. nil is a broker without the log.
type logs map[model.NodeID]*inventory.Replica

func logOf(start, end model.Offset, epoch model.LeaderEpoch) *inventory.Replica {
	return &inventory.Replica{Name: model.TopicPartition{Topic: "t"}, Topic: model.UUID{1}, Start: start, End: end, LastEpoch: epoch}
}

func clusterOf(partitions ...kraft.Partition) *kraft.Cluster {
	return &kraft.Cluster{Topics: []kraft.Topic{{ID: model.UUID{1}, Name: "t", Partitions: partitions}}}
}

func brokerOf(node model.NodeID, kafka *kraft.Cluster, replicas ...inventory.Replica) Broker {
	return Broker{
		Inventory: &inventory.Inventory{Node: node, ClusterID: "c", Metadata: kafka, Replicas: replicas},
		Registration: controller.RegisterBroker{
			Node: node, Directory: model.UUID{9, byte(node)}, Supports: meta.Supported, Endpoints: []meta.Endpoint{{Listener: "L"}},
		},
	}
}

func brokersOf(p *kraft.Partition, all logs) (brokers []Broker) {
	for node, log := range all {
		b := brokerOf(node, clusterOf(*p))
		if log != nil {
			b.Inventory.Replicas = []inventory.Replica{*log}
		}
		brokers = append(brokers, b)
	}
	return brokers
}

func inputOf(brokers []Broker) Input {
	var ids byte
	return Input{Brokers: brokers, Voters: nodes{1}, Index: 2, NewID: func() model.UUID { ids++; return model.UUID{7, ids} }}
}

func mustMake(t require.T, brokers ...Broker) (*Plan, *meta.Image) {
	t.Helper()
	p, err := Make(inputOf(brokers))
	require.NoError(t, err)
	image, err := meta.DecodeSnapshot(p.Image)
	require.NoError(t, err)
	require.NoError(t, image.Check())
	return p, image
}

func TestAPartitionContinuesFromItsMostCompleteCandidate(t *testing.T) {
	f := func(name string, was kraft.Partition, all logs, isr nodes, start model.Offset, warning string) {
		t.Helper()
		was.Replicas, was.LeaderEpoch = nodes{1, 2, 3}, 6
		p, image := mustMake(t, brokersOf(&was, all)...)
		topic, warnings := image.Topics.ByName("t"), strings.Join(p.Warnings, "\n")
		if got := topic.Partitions[0].ISR; !slices.Equal(got, isr) || topic.StartOf(0) != start ||
			!strings.Contains(warnings, warning) || (warning == "") != (warnings == "") {
			t.Errorf("%s: ISR %v, start %d, warnings %q; want %v, %d, %q", name, got, topic.StartOf(0), warnings, isr, start, warning)
		}
	}
	all, last := kraft.Partition{ISR: nodes{3, 1, 2}}, kraft.Partition{ISR: nodes{3}}
	short, long := logOf(0, 8, 5), logOf(0, 9, 5)
	f("the longest", all, logs{1: short, 2: long, 3: long}, nodes{2, 3}, 0, "")
	f("the epoch counts first", all, logs{1: long, 2: logOf(0, 7, 6), 3: long}, nodes{2}, 0, "")
	f("the same end in another epoch", last, logs{1: logOf(0, 9, 4), 2: long, 3: long}, nodes{2, 3}, 0, "")
	f("an old leader's tail", last, logs{1: long, 2: short, 3: short}, nodes{2, 3}, 0, "")
	f("eligible replicas", kraft.Partition{ELR: nodes{2, 3}, LastKnownELR: nodes{1}}, logs{1: long, 2: short, 3: short}, nodes{2, 3}, 0, "")
	f("the last leader", kraft.Partition{LastKnownELR: nodes{2}}, logs{1: long, 2: short, 3: long}, nodes{2}, 0, "")
	f("a log newer than the metadata", last, logs{1: logOf(0, 12, 7), 2: long, 3: long}, nodes{1}, 0, "")
	f("the lowest start", all, logs{1: logOf(5, 9, 5), 2: logOf(3, 9, 5), 3: logOf(3, 9, 5)}, nodes{2, 3}, 3, "")
	f("deleted records stay deleted", last, logs{1: long, 2: short, 3: logOf(4, 9, 5)}, nodes{1, 3}, 4, "")
	f("all records deleted", all, logs{1: short, 2: logOf(9, 9, -1), 3: logOf(9, 9, -1)}, nodes{2, 3}, 9, "")
	f("just created", all, logs{1: nil, 2: logOf(0, 0, -1), 3: nil}, nodes{1, 2, 3}, 0, "")
	f("no log at all", all, logs{1: nil, 2: nil}, nodes{3}, 0, "only on absent brokers")
	f("a replaced disk", all, logs{1: nil, 2: long, 3: long}, nodes{2, 3}, 0, "")
	f("the only candidate's disk", last, logs{1: short, 2: long, 3: nil}, nodes{2}, 0, "Records may be lost")
	f("an absent broker", all, logs{1: long, 2: long}, nodes{1, 2}, 0, "")
	f("the only candidate is absent", last, logs{1: long, 2: long}, nodes{3}, 0, "only on absent brokers")
}

func TestTheNewestMetadataCounts(t *testing.T) {
	on := func(replicas ...model.NodeID) kraft.Partition {
		return kraft.Partition{Replicas: replicas, ISR: replicas}
	}
	stale, newest := clusterOf(on(1, 2)), clusterOf(on(2), on(1, 2))
	stale.Position, newest.Position = kraft.Position{Epoch: 1, Offset: 90}, kraft.Position{Epoch: 2, Offset: 80}
	newest.NextProducerID = 5000
	for i, name := range []string{"__consumer_offsets", "__schemas"} {
		newest.Topics = append(newest.Topics, kraft.Topic{ID: model.UUID{2, byte(i)}, Name: name, Partitions: []kraft.Partition{on(2)}})
	}
	moved, recreated, deleted := *logOf(0, 9, 0), *logOf(0, 9, 0), *logOf(0, 9, 0)
	recreated.Name.Partition, recreated.Topic, deleted.Name.Topic, deleted.Topic = 1, model.UUID{3}, "gone", model.UUID{4}
	one, two := brokerOf(1, stale, moved, recreated, deleted), brokerOf(2, newest, moved)
	one.Inventory.ProducerIDMax, two.Inventory.ProducerIDMax = 7000, math.MaxInt64

	p, image := mustMake(t, one, two)
	want := []Log{{moved.Name, moved.Topic}, {recreated.Name, recreated.Topic}, {deleted.Name, deleted.Topic}}
	if !slices.Equal(p.Members[1].Strays, want) || len(p.Members[2].Strays) > 0 {
		t.Errorf("strays %v and %v", p.Members[1].Strays, p.Members[2].Strays)
	}
	if !image.Topics.ByName("__consumer_offsets").Internal || image.Topics.ByName("__schemas").Internal {
		t.Error("only Kafka's own topics are internal")
	}
	if image.NextProducerID != 7000+producerIDMargin || image.Users.Seed() != nil || image.ClusterID != "c" || image.Version != meta.Newest {
		t.Errorf("image %+v", image)
	}

	newest.Records = kraft.Records{&meta.CredentialRecord{User: "u", Mechanism: credential.SHA256, SCRAM: credential.SCRAM{Iterations: 4096}}}
	if _, image = mustMake(t, one, two); image.Users.Seed() == nil {
		t.Error("there is a user, and no seed")
	}

	two.Inventory.ClusterID = "other"
	if _, err := Make(inputOf([]Broker{one, two})); err == nil {
		t.Error("brokers of two clusters were accepted")
	}
}

// Goal: the package's invariants hold, whatever the replicas are. Method: random partitions with an open transaction that
// Kafka has committed.
func TestInvariantsHoldForAnyReplicas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := rapid.Permutation(nodes{1, 2, 3, 4}).Draw(t, "replicas")
		some := func(name string, of nodes) nodes {
			return slices.DeleteFunc(slices.Clone(of), func(model.NodeID) bool { return rapid.Bool().Draw(t, name) })
		}
		was := kraft.Partition{
			Replicas: replicas, ISR: some("isr", replicas), ELR: some("elr", replicas), LastKnownELR: some("last", replicas),
			Adding: some("adding", nodes{2, 3}), Removing: some("removing", nodes{4, 1}), LeaderEpoch: 2,
		}
		all := logs{1: nil}
		for _, node := range some("present", replicas) {
			end := model.Offset(rapid.IntRange(0, 3).Draw(t, "end"))
			l := logOf(model.Offset(rapid.IntRange(0, int(end)).Draw(t, "start")), end, model.NoLeaderEpoch)
			if l.Start < l.End {
				l.LastEpoch, l.Open = model.LeaderEpoch(rapid.IntRange(1, 3).Draw(t, "epoch")), []txnrecovery.OpenTransaction{{Producer: 7}}
			}
			all[node] = l
		}
		brokers := brokersOf(&was, all)
		addCommitted(brokers, 7)
		p, image := mustMake(t, brokers...)
		checkPartition(t, p, image, &was, all)
		slices.Reverse(brokers)
		if again, _ := mustMake(t, brokers...); !reflect.DeepEqual(p, again) {
			t.Fatal("the plan depends on the order of the brokers")
		}
	})
}

// addCommitted gives broker 1 a __transaction_state in which a producer's transaction is complete.
func addCommitted(brokers []Broker, producer model.ProducerID) {
	states := kraft.Topic{ID: model.UUID{2}, Name: transaction.StateTopic, Partitions: []kraft.Partition{{Replicas: nodes{1}, ISR: nodes{1}}}}
	history := txnrecovery.History{ID: "tx", Transactions: []txnrecovery.Transaction{{Producer: producer, State: transaction.CompleteCommit, First: true}}}
	for _, b := range brokers {
		i := b.Inventory
		i.Metadata.Topics = append(i.Metadata.Topics, states)
		if i.Node == 1 {
			i.Replicas = append(i.Replicas, inventory.Replica{
				Name: model.TopicPartition{Topic: states.Name}, Topic: states.ID, End: 1, States: txnrecovery.States{IDs: []txnrecovery.History{history}},
			})
		}
	}
}

func checkPartition(t *rapid.T, p *Plan, image *meta.Image, was *kraft.Partition, all logs) {
	topic := image.Topics.ByName("t")
	next := &topic.Partitions[0]
	if p.Members[next.ISR[0]] == nil {
		if len(p.Warnings) == 0 || slices.ContainsFunc(was.ISR, func(n model.NodeID) bool { return all[n] != nil }) {
			t.Fatalf("offline with the ISR %v, and the warnings %q", next.ISR, p.Warnings)
		}
		return
	}
	orEmpty := func(node model.NodeID) *inventory.Replica {
		if all[node] == nil {
			return logOf(0, 0, model.NoLeaderEpoch)
		}
		return all[node]
	}
	first, appends := orEmpty(next.ISR[0]), p.Members[next.ISR[0]].Appends
	newest := model.NoLeaderEpoch // the tail of an older epoch was never committed
	for node := range all {
		if epoch := orEmpty(node).LastEpoch; slices.Contains(was.ISR, node) || epoch > was.LeaderEpoch {
			newest = max(newest, epoch)
		}
	}
	for node, m := range p.Members {
		l, inSync := orEmpty(node), slices.Contains(next.ISR, node)
		hasRecords := topic.StartOf(0) < first.End
		switch {
		case inSync && (l.End != first.End || l.Start > topic.StartOf(0) || hasRecords && l.LastEpoch != first.LastEpoch):
			t.Fatalf("node %d is in the ISR with %+v, like %+v", node, l, first)
		case inSync && (!reflect.DeepEqual(m.Appends, appends) || hasRecords != (len(appends) == 1)), !inSync && len(m.Appends) > 0:
			t.Fatalf("node %d appends %+v, and the ISR %+v", node, m.Appends, appends)
		case slices.Contains(was.ISR, node) && (l.LastEpoch == newest || l.Start == l.End) && l.End > first.End:
			t.Fatalf("node %d was in sync, and loses records", node)
		case len(appends) > 0 && (appends[0].Epoch <= max(l.LastEpoch, was.LeaderEpoch) || appends[0].Epoch >= next.LeaderEpoch):
			t.Fatalf("markers in epoch %d, after %d and before %d", appends[0].Epoch, l.LastEpoch, next.LeaderEpoch)
		case image.Brokers.ByID(node).Directory != m.Directory:
			t.Fatalf("node %d would count as lost", node)
		}
	}
}

// BenchmarkLargeCluster reports the sizes of the files, which nodes send in one request each.
func BenchmarkLargeCluster(b *testing.B) {
	kafka, on := new(kraft.Cluster), nodes{1, 2, 3}
	var replicas []inventory.Replica
	for i := range 10_000 {
		t := kraft.Topic{ID: model.NewUUID(), Name: fmt.Sprintf("orders-of-customer-%05d", i)}
		for n := range 10 {
			epoch, end := model.LeaderEpoch(t.ID[n]), model.Offset(t.ID[n+1])<<24+model.Offset(i*n)+1
			t.Partitions = append(t.Partitions, kraft.Partition{Replicas: on, ISR: on, LeaderEpoch: epoch})
			replicas = append(replicas, inventory.Replica{
				Name: model.TopicPartition{Topic: t.Name, Partition: model.Partition(n)}, Topic: t.ID, Start: end / 2, End: end, LastEpoch: epoch,
			})
		}
		kafka.Topics = append(kafka.Topics, t)
	}
	brokers := []Broker{brokerOf(1, kafka, replicas...), brokerOf(2, kafka, replicas...), brokerOf(3, kafka, replicas...)}
	var p *Plan
	for b.Loop() {
		p, _ = mustMake(b, brokers...)
	}
	for unit, v := range map[string]any{"inventory-MB": brokers[0].Inventory, "plan-MB": p} {
		encoded, err := inventory.Encode(v)
		require.NoError(b, err)
		b.ReportMetric(float64(len(encoded))/1e6, unit)
	}
}
