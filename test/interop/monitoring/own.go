package monitoring

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// twoClusters are the clusters in one Prometheus. The three nodes have an object store, and mirror the single one.
type twoClusters struct {
	*harness.OwnCluster
	three, one loadedCluster
}

// RunOwnDashboard checks the values of monitoring/dashboard.json, and the configuration for Prometheus that init writes.
func RunOwnDashboard(s *harness.Suite) {
	s.Check("the dashboard ignores nodes that are cut off, and shows no part as the total", showsRareStates)
	var store string
	if !s.Check("a directory for the object store", func(c *harness.Check) {
		var err error
		store, err = os.MkdirTemp("", "chronik-store-")
		c.NoError(err)
	}) {
		return
	}
	defer os.RemoveAll(store)
	began := time.Now()
	flags := func(int) []string {
		return []string{
			"-o", "remote.storage.url=file://" + store, "-o", "remote.log.copy.interval.ms=500", "-o", fewOffsetPartitions,
			"-o", "broker.session.timeout.ms=30000", // so that a busy machine fences no node; a killed one is noticed at once
		}
	}
	s.OnOwnNodes(flags, func(o *harness.OwnCluster) {
		o.WithPrograms(func(programs *cluster.Cluster) {
			// Prometheus first scrapes these after up to 20 seconds, which pass during the other checks.
			var secured prometheus
			o.Check("the nodes of init start, and Prometheus with the file of init", func(c *harness.Check) { secured = startSecured(c, programs) })
			t := &twoClusters{OwnCluster: o}
			t.three.began, t.one.began = began, began
			defer t.close()
			if o.Check("Prometheus scrapes two clusters", func(c *harness.Check) { t.start(c, programs) }) && o.Check("a known load", t.load) {
				t.checks()
			}
			if secured != "" {
				o.Check("the nodes of init are scraped, and the dashboard shows them", secured.showsSecured)
			}
		})
	})
}

const fewOffsetPartitions = "offsets.topic.num.partitions=3"

// start gives the clusters the same job and different namespaces. The single node is also scraped in the namespace of the
// three, by another job. So a query that lacks one of the two labels is wrong.
func (t *twoClusters) start(c *harness.Check, programs *cluster.Cluster) {
	single, err := cluster.OneChronik(c.Options.Server, fewOffsetPartitions)
	c.NoError(err)
	t.one.Cluster = single
	c.NoError(single.Start(c.Ctx, 1))
	p := startJobs(c, programs, exampleJob(c, adminAddrs(t.Cluster))+
		exampleJob(c, adminAddrs(single), "job_name: chronik", "job_name: other")+
		exampleJob(c, adminAddrs(single), "job_name: chronik", "job_name: single", "[strimzi]", "[reporter]",
			"namespace: default", "namespace: single\n          job: chronik"))
	t.three.connect(c, t.Cluster, p.open(c, "default"))
	t.one.connect(c, single, p.open(c, "single"))
	p.awaits(c, "sum(up) == 5")
}

func (t *twoClusters) close() {
	t.three.close()
	t.one.close()
	if t.one.Cluster != nil {
		t.one.Close(t.Options.Keep)
	}
}

func (t *twoClusters) load(c *harness.Check) {
	limit, tiered := fmt.Sprint("max.message.bytes=", messageBytesMax), "remote.storage.enable=true"
	t.one.createTopic(c, "orders", ordersPartitions, 1, 10, limit)
	t.one.createTopic(c, "events", 1, 1, 40)
	t.three.createTopic(c, "orders", ordersPartitions, cluster.Size, 20, limit, "min.insync.replicas=3")
	t.three.createTopic(c, "archive", cluster.Size, cluster.Size, 12, tiered)
	t.three.createTopic(c, "delayed", cluster.Size, cluster.Size, 8, tiered, "remote.copy.lag.ms=86400000")
	t.three.createTopic(c, "unreplicated", cluster.Size, 1, 6)
	t.one.load(c)
	t.three.load(c)
}

func (t *twoClusters) checks() {
	t.Check("every panel is right for one node", t.one.showsAll)
	t.Check("every panel is right for three nodes with a store and a mirror", func(c *harness.Check) {
		t.three.mirrored = t.one.records("events")
		c.Exec(harness.ChronikLine(c.Options.Server, t.Bootstrap(), "mirror", "create", "dr", "--source", t.one.Bootstrap(),
			"--topics", "events", "--no-schemas", "--replication-factor", "3", "--rate", "1", "--timeout", "2m"))
		t.three.showsAll(c)
	})
	t.Check("the menus list the clusters and topics, and a topic can be chosen", t.menusWork)
	t.Check("a dashboard for kafka_exporter gets the whole cluster from one instance", t.three.showsAsExporter)
	t.Check("every panel is right after a leader was killed", func(c *harness.Check) {
		// The rates of a dead node stay extrapolated by half a scrape, so it needs enough samples.
		t.three.awaits(c, `min(count_over_time(kafka_server_brokertopicmetrics_bytesin_total{topic=~"[a-z]+", `+t.three.instances()+`}[1h])) >= 10`)
		c.NoError(t.Node(t.AwaitFullISR(c, "events").Leader).Kill())
		t.three.showsAll(c)
		t.three.showsAsExporter(c)
	})
	t.Check("a cluster that is down has no values, and its mirror fails", func(c *harness.Check) {
		c.NoError(t.one.Node(1).Kill())
		t.one.showsNothingBut(c, map[string]lines{"Nodes not scraped": {"": exactly(1)}})
		c.Exec(harness.ChronikLine(c.Options.Server, t.Bootstrap(), "mirror", "update", "dr", "--rate", "1MB", "--timeout", "2m"))
		t.three.showsFixed(c, map[string]lines{"Partitions not copied": {"dr failing": exactly(1), "dr halted": exactly(0)}})
	})
	t.Check("a node without a quorum does not make the cluster look healthy", func(c *harness.Check) {
		c.NoError(t.Running()[0].Kill())
		t.three.showsNothingBut(c, map[string]lines{"Active controllers": {"": exactly(0)}, "Nodes not scraped": {"": exactly(2)}},
			"Bytes produced by node", "Produce latency by node", "Fsync latency by node",
			"Disk used", "Disk free", "CPU", "Memory (resident)", "Object store failing")
	})
	t.Check("the last node is killed", func(c *harness.Check) { c.NoError(t.Running()[0].Kill()) })
}

func (l *loadedCluster) showsAll(c *harness.Check) {
	l.shows(c, func() (map[string]lines, error) { return l.expected(c.Ctx) })
}

// showsNothingBut checks that all other panels are empty, apart from those about single nodes that are skipped. Its rates
// have the range that Grafana would choose for scrapes every second.
func (v view) showsNothingBut(c *harness.Check, shown map[string]lines, skipped ...string) {
	want := map[string]lines{}
	for _, p := range v.panels {
		if !slices.Contains(skipped, p.Title) {
			want[p.Title] = nil
		}
	}
	maps.Copy(want, shown)
	v.with("__rate_interval", "4s").showsFixed(c, want)
}

func (t *twoClusters) menusWork(c *harness.Check) {
	want := map[string]string{
		"job": "[chronik other]", "namespace": "[default single]", "topic": "[__consumer_offsets archive delayed events orders unreplicated]",
	}
	for _, menu := range ownDashboard(c).Templating.List {
		if menu.Type != "datasource" {
			c.Await(func() error {
				entries, err := t.three.menu(c.Ctx, menu, t.three.chosen)
				return harness.ErrorUnless(fmt.Sprint(entries) == want[menu.Name], "menu %s: got %v, want %s: %v", menu.Name, entries, want[menu.Name], err)
			})
		}
	}
	t.three.with("topic", "archive").showsFixed(c, map[string]lines{
		"Records produced":          {"archive": t.three.produced("archive", 1)},
		"Bytes in the object store": {"archive": sizeOf(t.three.records("archive"))},
	})
}

// showsAsExporter asks for what kafka_exporter's dashboard shows, and selects as it does: by one instance, without a job.
// That needs the relabelling of monitoring/prometheus.yml.
func (l *loadedCluster) showsAsExporter(c *harness.Check) {
	const orders = `{instance="chronik/default", topic="orders"}`
	panel := func(title, legend, expression string) grafanaPanel {
		return grafanaPanel{Title: title, Targets: []grafanaTarget{{expression, legend}}}
	}
	exporter := view{prometheus: l.prometheus, panels: []grafanaPanel{
		panel("produced", "", "sum(rate(kafka_topic_partition_current_offset"+orders+"[1h]))"),
		panel("series", "", "count(count_over_time(kafka_topic_partition_current_offset"+orders+"[1h]))"),
		panel("lag", "{{consumergroup}}", "sum by (consumergroup) (kafka_consumergroup_lag"+orders+")"),
		panel("committed", "{{consumergroup}}", "sum by (consumergroup) (kafka_consumergroup_current_offset"+orders+")"),
		panel("partitions", "", "sum(kafka_topic_partitions"+orders+")"),
	}}
	lag, committed := lines{}, lines{}
	for group, offset := range committedOffsets() {
		lag[group], committed[group] = exactly(l.records("orders")-ordersPartitions*offset), exactly(ordersPartitions*offset)
	}
	exporter.showsFixed(c, map[string]lines{
		"produced": {"": l.produced("orders", 1)},
		"series":   {"": exactly(ordersPartitions)}, // a partition keeps its series when its leader changes
		"lag":      lag, "committed": committed, "partitions": {"": exactly(ordersPartitions)},
	})
}
