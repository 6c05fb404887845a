package matrix

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
)

// site is three nodes of chronik or Kafka, and perhaps three dedicated controllers, with the driver's own connection to them.
type site struct {
	sites.Site
	network   *network
	bootstrap []string // the addresses for clients
}

// siteSettings make the background work of both systems prompt, and give all groups one coordinator.
func siteSettings() []string {
	return []string{"log.cleaner.backoff.ms=500", "log.retention.check.interval.ms=500",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000", "offsets.topic.num.partitions=1"}
}

// kafkaSettings make Kafka start sooner, and in less memory.
func kafkaSettings() []string {
	return []string{"log.initial.task.delay.ms=1000", "log.cleaner.dedupe.buffer.size=4194304", "transaction.state.log.num.partitions=1"}
}

// newSite starts empty nodes, which are closed after the event.
func (t *trial) newSite(settings ...string) *site {
	nodes, err := cluster.Bare()
	t.NoError(err)
	s := &site{Cluster: nodes, network: newNetwork(t.event.encrypts)}
	t.sites = append(t.sites, s)
	t.prepareNodes(s, settings)
	// Up to this version, Fetch names topics.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 11)
	s.Client, err = kgo.NewClient(kgo.SeedBrokers(s.bootstrap...), kgo.MaxVersions(versions), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.Dialer(s.network.dialDirectly))
	t.NoError(err)
	s.Admin = kadm.NewClient(s.Client)
	var formatting errgroup.Group
	for _, n := range nodes.All() {
		formatting.Go(func() error { return n.Format(t.ctx) })
	}
	t.NoError(formatting.Wait())
	t.startAt(s, nodes.AllIDs()...)
	t.await(func(ctx context.Context) error { return harness.AwaitBrokers(ctx, nodes) })
	return s
}

// prepareNodes adds a site's nodes, without starting them.
func (t *trial) prepareNodes(s *site, settings []string) {
	size := cluster.Size
	if t.event.dedicated {
		size *= 2
	}
	specs, err := cluster.NewSpecs(size, s.Dir)
	t.NoError(err)
	if t.event.dedicated {
		cluster.Dedicate(specs)
	}
	var peers []string
	for i := range specs {
		specs[i].Host = harness.Loopback
		peers = append(peers, fmt.Sprint(specs[i].ID, "@", t.route(s, specs[i].ID, specs[i].ClusterAddr(), true)))
	}
	voters := peers[size-cluster.Size:]
	for i, spec := range specs {
		spec.Peers, spec.Settings = voters, slices.Concat(siteSettings(), settings)
		if spec.Role == cluster.ControllerOnly {
			s.Add(spec, t.prepare(spec))
			continue
		}
		advertised := t.route(s, spec.ID, spec.Addr(), false)
		s.bootstrap = append(s.bootstrap, advertised)
		if t.event.racks {
			spec.Settings = append(spec.Settings, fmt.Sprint("broker.rack=rack-", spec.ID),
				"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector")
		}
		if t.onKafka {
			spec.Settings = append(spec.Settings, t.kafkaListeners(s, spec, advertised)...)
		} else if spec.Role == cluster.BrokerOnly {
			spec.Peers = append(slices.Clone(voters), peers[i]) // its own entry is the address that it tells the others
		}
		n := t.prepare(spec)
		if !t.onKafka {
			n.AdvertiseProxy(advertised)
		}
		s.Add(spec, n)
	}
}

// prepare prepares a node of the trial's system. For Kafka, the spec's peers are the voters.
func (t *trial) prepare(spec cluster.Spec) *cluster.Node {
	if !t.onKafka {
		return cluster.ChronikNode(t.server, spec)
	}
	spec.Settings = slices.Concat(spec.Settings, kafkaSettings(), []string{"controller.quorum.voters=" + strings.Join(spec.Peers, ",")})
	n, err := cluster.KafkaNode(kafka.JVM(t.tools.Kafka.Java("512m")), spec, spec.DataDir+"-config")
	t.NoError(err)
	return n
}

// route returns the address by which others reach an address of a node. Only events that disturb the network get proxies, since a proxy
// accepts connections even while its node is down.
func (t *trial) route(s *site, node int, addr string, fromNodes bool) string {
	if !t.event.proxies || fromNodes && !t.event.nodeProxies {
		return addr
	}
	proxy, err := s.network.proxy(node, addr, fromNodes)
	t.NoError(err)
	return proxy
}

// kafkaListeners returns the listeners of a broker of Kafka. Its followers have their own, so that they can be cut off apart from the clients.
func (t *trial) kafkaListeners(s *site, spec cluster.Spec, advertised string) []string {
	ports, err := cluster.NewSpec(spec.ID, s.Dir)
	t.NoError(err)
	internal := fmt.Sprint(harness.Loopback, ":", ports.Port)
	listeners := fmt.Sprintf("listeners=PLAINTEXT://%s,INTERNAL://%s", spec.Addr(), internal)
	if spec.Role != cluster.BrokerOnly {
		listeners += ",CONTROLLER://" + spec.ClusterAddr()
	}
	return []string{listeners,
		fmt.Sprintf("advertised.listeners=PLAINTEXT://%s,INTERNAL://%s", advertised, t.route(s, spec.ID, internal, true)),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=INTERNAL"}
}

// close ends a site, and moves its logs to a directory.
func (s *site) close(logs string) error {
	if s.Client != nil {
		s.Client.Close()
	}
	err := s.Close(true)
	s.network.close()
	for _, n := range s.All() {
		if text, missing := os.ReadFile(n.LogPath); missing == nil {
			err = errors.Join(err, os.WriteFile(logs+"-"+filepath.Base(n.LogPath), text, 0o600))
		}
	}
	return errors.Join(err, os.RemoveAll(s.Dir))
}

func (t *trial) startAt(s *site, ids ...int) {
	for _, id := range ids {
		t.NoError(s.Node(id).Start())
		s.network.started(id, s.Node(id).PID())
	}
	for _, id := range ids {
		t.await(func(context.Context) error {
			t.NoError(s.Node(id).UnexpectedExit())
			return harness.ErrorUnless(harness.Listens(s.Node(id).Addr), "node %d does not listen", id)
		})
	}
}

// start starts nodes, and waits until all replicas are in sync.
func (t *trial) start(ids ...int) {
	t.startAt(t.site, ids...)
	t.awaitInSync()
}

// stop shuts nodes down gracefully, all at once.
func (t *trial) stop(ids ...int) {
	t.note("stop nodes %v", ids)
	for _, id := range ids {
		t.NoError(t.Node(id).Interrupt())
	}
	for _, id := range ids {
		if t.onKafka && len(ids) >= cluster.Size {
			// Kafka's last node waits for minutes for a controller. A service manager kills it, and so does this.
			_ = t.Node(id).AwaitExitWithin(20 * time.Second)
		} else {
			t.NoError(t.Node(id).AwaitExitWithin(harness.SettleTimeout))
		}
	}
}

// signal does something to each of some nodes, such as (*cluster.Node).Kill.
func (t *trial) signal(do func(*cluster.Node) error, ids ...int) {
	t.note("signal nodes %v", ids)
	for _, id := range ids {
		t.NoError(do(t.Node(id)))
	}
}

// createTopics gives each client a topic with the event's replicas and settings.
func (t *trial) createTopics() {
	request := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range t.topics() {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
		for p, replicas := range t.replicas {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas})
		}
		for _, setting := range append([]string{fmt.Sprint("min.insync.replicas=", len(t.replicas[0])/2+1)}, t.event.topic...) {
			name, value, _ := strings.Cut(setting, "=")
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
		}
		request.Topics = append(request.Topics, topic)
	}
	t.await(func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, t.Client)
		if err != nil {
			return err
		}
		for _, topic := range response.Topics {
			if topic.ErrorCode != kerr.TopicAlreadyExists.Code {
				err = errors.Join(err, kerr.ErrorForCode(topic.ErrorCode))
			}
		}
		return err
	})
	t.awaitInSync()
}

// placeCoordinator makes node 1 the coordinator of all groups, so that a client meets the same in each run and on both systems.
func (t *trial) placeCoordinator() {
	t.await(func(ctx context.Context) error { return t.Admin.FindGroupCoordinators(ctx, "any").Error() })
	t.moveTopics([]string{"__consumer_offsets"}, []int32{1, 2, 3})
}

// awaitPartitions waits until some nodes all report a state of each partition of some topics.
func (t *trial) awaitPartitions(topics []string, state string, holds func(kmsg.MetadataResponseTopicPartition) bool, ids ...int) {
	request := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	for _, id := range ids {
		t.await(func(ctx context.Context) error {
			response, err := request.RequestWith(ctx, t.Client.SeedBrokers()[id-1])
			if err != nil {
				return err
			}
			for _, topic := range response.Topics {
				if len(topic.Partitions) == 0 ||
					slices.ContainsFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return !holds(p) }) {
					return fmt.Errorf("node %d does not report that %s: %s has %+v", id, state, *topic.Topic, topic.Partitions)
				}
			}
			return nil
		})
	}
	t.note("%s", state)
}

func (t *trial) awaitInSync() {
	t.awaitPartitions(t.topics(), "all replicas are in sync", func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Leader > 0 && len(p.ISR) == len(p.Replicas)
	}, 1, 2, 3)
}

// awaitDeposed waits until the other nodes lead all partitions.
func (t *trial) awaitDeposed(id int) {
	t.awaitPartitions(t.topics(), "the other nodes lead", func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Leader > 0 && int(p.Leader) != id
	}, harness.OtherNodes(id)...)
}

// move gives the partitions of each topic these replicas, and makes the first of each the leader.
func (t *trial) move(replicas ...[]int32) { t.moveTopics(t.topics(), replicas...) }

func (t *trial) moveTopics(topics []string, replicas ...[]int32) {
	var moves kadm.AlterPartitionAssignmentsReq
	var all kadm.TopicsSet
	for _, topic := range topics {
		for p, ids := range replicas {
			moves.Assign(topic, int32(p), ids)
			all.Add(topic, int32(p))
		}
	}
	t.await(func(ctx context.Context) error {
		moved, err := t.Admin.AlterPartitionAssignments(ctx, moves)
		return errors.Join(err, moved.Error())
	})
	t.awaitPartitions(topics, fmt.Sprint("the replicas are ", replicas), func(p kmsg.MetadataResponseTopicPartition) bool {
		return slices.Equal(p.Replicas, replicas[p.Partition]) && len(p.ISR) == len(p.Replicas)
	}, 2)
	t.await(func(ctx context.Context) error {
		elected, err := t.Admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, all)
		for _, partitions := range elected {
			for _, p := range partitions {
				if !errors.Is(p.Err, kerr.ElectionNotNeeded) {
					err = errors.Join(err, p.Err)
				}
			}
		}
		return err
	})
}

// configure changes a setting of the clients' topics.
func (t *trial) configure(name, value string) {
	t.await(func(ctx context.Context) error {
		altered, err := t.Admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, t.topics()...)
		for _, a := range altered {
			err = errors.Join(err, a.Err)
		}
		return err
	})
}

// commit sets the offsets of each client's group, which must have no members.
func (t *trial) commit(offset func(topic string, partition int32) int64) {
	for _, topic := range t.topics() {
		var offsets kadm.Offsets
		for p := range int32(len(t.replicas)) {
			offsets.AddOffset(topic, p, offset(topic, p), -1)
		}
		t.await(func(ctx context.Context) error { return t.Admin.CommitAllOffsets(ctx, topic, offsets) })
	}
}

// offsets lists offsets of the clients' topics, by a method such as Admin.ListEndOffsets.
func (t *trial) offsets(list func(context.Context, ...string) (kadm.ListedOffsets, error)) (listed kadm.ListedOffsets) {
	t.await(func(ctx context.Context) (err error) {
		listed, err = list(ctx, t.topics()...)
		return errors.Join(err, listed.Error(), harness.ErrorUnless(len(listed) == len(t.clients), "only %d topics have offsets", len(listed)))
	})
	return listed
}

// readLog returns a topic's committed records. It uses Fetch itself, and so none of the consumers that are tested.
func (t *trial) readLog(topic string) (log []record) {
	var partitions []sites.FetchedLog
	t.await(func(ctx context.Context) (err error) {
		partitions, err = t.Logs(ctx, topic)
		return errors.Join(err, harness.ErrorUnless(len(partitions) == len(t.replicas), "%s has %d partitions", topic, len(partitions)))
	})
	for p, partition := range partitions {
		for _, line := range partition.Committed {
			r, key := record{partition: p}, ""
			_, err := fmt.Sscanf(line, `%d %q "%d`, &r.offset, &key, &r.value) // an encrypter's suffix may follow
			t.NoError(err)
			log = append(log, r)
		}
	}
	return log
}

// counted returns the topics for which one of kafka_server_brokertopicmetrics is above zero on a chronik node.
func (t *trial) counted(id int, metric string) (topics []string) {
	response, err := http.Get("http://" + t.Node(id).AdminAddr() + "/metrics")
	t.NoError(err)
	page, err := io.ReadAll(response.Body)
	t.NoError(errors.Join(err, response.Body.Close()))
	line := regexp.MustCompile(`(?m)^kafka_server_brokertopicmetrics_` + metric + `\{topic="([^"]+)"\} [1-9]`)
	for _, match := range line.FindAllStringSubmatch(string(page), -1) {
		topics = append(topics, match[1])
	}
	return topics
}

// chronik runs the command line against the site, and returns its output.
func (t *trial) chronik(args ...string) string {
	t.note("chronik %s", strings.Join(args[:2], " "))
	line := harness.ChronikLine(t.server, strings.Join(t.bootstrap, ","), append(args, "--yes", "--timeout", "1m")...)
	line.Limit = harness.SettleTimeout
	return t.Exec(line)
}
