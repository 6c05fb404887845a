package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/server"
)

// Surroundings is what Load reads besides flags and the file. The zero value has no environment, no host name, and
// memory of unknown size.
type Surroundings struct {
	Environ  []string
	Hostname func() (string, error) // nil: none
	// Root is the root of the file system, for the memory limits in /proc and /sys and for the image's volumes. It may be nil.
	Root fs.FS
}

// RealSurroundings returns those of this process.
func RealSurroundings() Surroundings {
	return Surroundings{Environ: os.Environ(), Hostname: os.Hostname, Root: os.DirFS("/")}
}

func (s Surroundings) hostname() (string, error) {
	if s.Hostname == nil {
		return "", errors.New("no host name is known")
	}
	return s.Hostname()
}

// NotifySocket returns systemd's socket for notifications, or "" if systemd has not started the node.
func (s Surroundings) NotifySocket() string { return lookupEnvironment(s.Environ, "NOTIFY_SOCKET") }

// Load reads all sources, validates them and returns the configuration.
func Load(flags *Flags, s Surroundings) (*Config, error) {
	from, err := readSources(flags, s)
	if err != nil {
		return nil, err
	}
	return decide(from, flags, s)
}

func decide(from sources, flags *Flags, s Surroundings) (*Config, error) {
	var unknown unknownNames
	var wrong error // the first invalid value
	for _, l := range from.layers {
		wrong = cmp.Or(wrong, l.check(&unknown))
	}
	if err := cmp.Or(unknown.err(), wrong); err != nil {
		return nil, err
	}
	g, err := withMetadataDir(merge(from.layers...))
	if err := cmp.Or(refuse(unsupported(g, s.inImage())), err); err != nil {
		return nil, err
	}
	listening, err := decideListeners(g, s.hostname)
	if err != nil {
		return nil, err
	}
	security := newSecurity(g, s.inImage())
	clustering, err := decideCluster(g, flags.cluster, listening)
	if err != nil {
		return nil, err
	}
	unknown.dropRefusedZooKeeper(g, clustering.refusals)
	c := build(g, readMemory(s))
	c.AsRedpanda = s.inImage() && s.variable(redpandaVariable).Text != ""
	c.ClusterID, c.InImage, c.NotifySocket = from.clusterID, s.inImage(), s.NotifySocket()
	if c.StartedBy, err = s.startedBy(); err != nil {
		return nil, err
	}
	c.MirrorSecretKey = Secret(g.text("mirror.secret.key"))
	c.MirrorTokenURLs = settings.SplitList(g.text(tokenURLsSetting))
	c.MirrorRegistryURLs = g.allowlist(registryURLsSetting)
	c.KafkaMetadataDir = g.text(metadataDirSetting)
	c.Listeners, c.Cluster = listening.listeners, clustering.cluster
	var moved []string
	if c.Admin, moved, err = decideAdmin(g, listening.ports(), clustering.cluster); err != nil {
		return nil, err
	}
	if err := security.decide(c, from); err != nil {
		return nil, err
	}
	c.startup = &startup{given: g, providers: from.providers}
	if c.FirstUsers, err = firstUsers(g); err != nil {
		return nil, err
	}
	if c.Remote, err = decideRemote(g, c.Memory, s.Environ); err != nil {
		return nil, err
	}
	var malformed []string
	c.FirstTopics, malformed = s.firstTopics()
	c.Ignored = addIgnored(addIgnored(addIgnored(from.ignored, unknown.ignored()), security.ignored), clustering.ignored)
	c.Warnings = slices.Concat(unknown.warnings(), from.warnings, security.warnings, warnings(g, c), clustering.warnings, moved,
		malformed)
	c.Refusals = slices.Concat(refusals(g, c), clustering.refusals, unprotectedNodes(g, c))
	s.checkVolumes(g, c)
	c.Log.NoColor = lookupEnvironment(s.Environ, "NO_COLOR") != ""
	maps.Copy(c.Static, listening.static)
	c.IfAlone = clustering.ifAlone
	if c.Cluster == nil {
		c.WithVoters = withVoters(g, from, flags, s)
		c.soleVoter = len(listening.controllers) > 0 && g.hasAny(votersSetting) && len(clustering.refusals) == 0
	}
	c.setDefaultReplicationFactor(g)
	return c, c.check()
}

// setDefaultReplicationFactor derives default.replication.factor from the number of nodes, if it is not given. Clients
// see the result as a static setting.
func (c *Config) setDefaultReplicationFactor(g given) {
	if g.hasAny("default.replication.factor") || c.Cluster == nil {
		return
	}
	c.Static["default.replication.factor"] = strconv.Itoa(c.DerivedReplicationFactor())
}

// DerivedReplicationFactor returns the value that default.replication.factor has if it is not given.
func (c *Config) DerivedReplicationFactor() int {
	switch {
	case c.Cluster == nil:
		return 1
	case !c.Cluster.Bootstrap && !c.Cluster.Agreement, c.Cluster.ControllerOnly: // the peers need not be all nodes
		return settings.UsualReplicas
	}
	return min(settings.UsualReplicas, 1+len(c.Cluster.Peers))
}

// addIgnored merges lists of ignored settings by reason, without duplicate names.
func addIgnored(to, more []Ignored) []Ignored {
	for _, m := range more {
		i := slices.IndexFunc(to, func(i Ignored) bool { return i.Reason == m.Reason })
		if i < 0 {
			to = append(to, m)
			continue
		}
		to[i].Names = append(to[i].Names, m.Names...)
		slices.Sort(to[i].Names)
		to[i].Names = slices.Compact(to[i].Names)
	}
	return to
}

// integer, duration, seconds and boolean read values that are already validated.
func integer(g given, name string) int64 {
	n, err := strconv.ParseInt(g.text(name), 10, 64)
	if err != nil {
		panic(fmt.Sprintf("config: BUG: %s is %q after its check", name, g.text(name)))
	}
	return n
}

func duration(g given, name string) time.Duration { return settings.Milliseconds(integer(g, name)) }

func seconds(g given, name string) time.Duration {
	return time.Duration(integer(g, name)) * time.Second
}

func boolean(g given, name string) bool { return g.text(name) == "true" }

func build(g given, memory Memory) *Config {
	networks, _ := settings.ParseRackNetworks(g.text("client.rack.networks")) // it has been validated
	return &Config{
		NodeID:       nodeID(g),
		RackNetworks: networks,
		Rack:         g.text("broker.rack"),
		DataDir:      dataDir(g),
		LogDirs:      logDirs(g),
		Limits:       limits(g, memory),
		Sockets: Sockets{SendBufferBytes: int(integer(g, "socket.send.buffer.bytes")),
			ReceiveBufferBytes: int(integer(g, "socket.receive.buffer.bytes"))},
		Topics: topics(g),
		Fetch:  fetch(g),

		TelemetryBytesMax: int(integer(g, "telemetry.max.bytes")),

		Groups:       groups(g),
		Offsets:      offsets(g),
		ShareState:   shareState(g),
		Transactions: transactions(g),
		Replication:  Replication{LagMax: duration(g, "replica.lag.time.max.ms")},
		Storage:      storage(g),
		Tokens:       tokens(g),
		Quotas:       quotas(g),

		SubjectRights: g.text(subjectRightsSetting) == "subject",

		Audit:  auditing(g),
		Memory: memory,

		HTTPUserBytesMax:        httpUserBytesMax(g, memory),
		CoordinatorUserBytesMax: memory.forCoordinators(integer(g, "coordinator.max.bytes.per.user")),
		UserReplicasMax:         int32(integer(g, "max.replicas.per.user")),
		Log:                     logging(g),
		Static:                  static(g),
	}
}

// nodeID returns node.id, or else broker.id.
func nodeID(g given) model.NodeID {
	if _, ok := g.get("node.id"); !ok {
		if old := integer(g, "broker.id"); old >= 0 {
			return model.NodeID(old)
		}
	}
	return model.NodeID(integer(g, "node.id"))
}

// dataDir returns log.dir, or else the first of log.dirs, which is where Kafka has its metadata log.
func dataDir(g given) string {
	if _, ok := g.get("log.dir"); !ok {
		if _, ok := g.get("log.dirs"); ok {
			return settings.SplitList(g.text("log.dirs"))[0]
		}
	}
	return g.text("log.dir")
}

// logDirs returns log.dirs, or else the data directory.
func logDirs(g given) []string {
	if _, ok := g.get("log.dirs"); ok {
		return settings.SplitList(g.text("log.dirs"))
	}
	return []string{dataDir(g)}
}

func limits(g given, memory Memory) server.Limits {
	l := server.DefaultLimits()
	l.FrameBytesMax = int(integer(g, "socket.request.max.bytes"))
	l.FirstFrameBytesMax = int(integer(g, "sasl.server.max.receive.size"))
	l.RequestMemoryBytesMax = integer(g, "queued.max.request.bytes")
	if l.RequestMemoryBytesMax < 0 {
		l.RequestMemoryBytesMax = memory.forRequests()
	}
	l.FailedAuthenticationDelay = duration(g, "connection.failed.authentication.delay.ms")
	l.IdleMax = duration(g, "connections.max.idle.ms")
	return l
}

func topics(g given) Topics {
	return Topics{
		AutoCreate:            boolean(g, "auto.create.topics.enable"),
		AllowDelete:           boolean(g, "delete.topic.enable"),
		DescribePartitionsMax: int(integer(g, "max.request.partition.size.limit")),
	}
}

func fetch(g given) Fetch {
	return Fetch{
		BytesMax:    int(integer(g, "fetch.max.bytes")),
		SessionsMax: int(integer(g, "max.incremental.fetch.session.cache.slots")),
		RackAware:   g.text("replica.selector.class") == settings.RackAwareReplicaSelector,
	}
}

func groups(g given) Groups {
	return Groups{
		InitialRebalanceDelay: max(duration(g, "group.initial.rebalance.delay.ms"), 0),
		SessionTimeoutMin:     max(duration(g, "group.min.session.timeout.ms"), 0),
		SessionTimeoutMax:     duration(g, "group.max.session.timeout.ms"),
		MembersMax:            int(integer(g, "group.max.size")),
	}
}

func offsets(g given) Offsets {
	return Offsets{
		Partitions:             model.Partition(integer(g, "offsets.topic.num.partitions")),
		Retention:              time.Duration(integer(g, "offsets.retention.minutes")) * time.Minute,
		RetentionCheckInterval: duration(g, "offsets.retention.check.interval.ms"),
		MetadataBytesMax:       int(integer(g, "offset.metadata.max.bytes")),
	}
}

func shareState(g given) ShareState {
	s := ShareState{
		Partitions:   model.Partition(integer(g, "share.coordinator.state.topic.num.partitions")),
		SegmentBytes: integer(g, "share.coordinator.state.topic.segment.bytes"),
	}
	if g.hasAny("share.coordinator.state.topic.min.isr") {
		s.MinISR = int(integer(g, "share.coordinator.state.topic.min.isr"))
	}
	return s
}

func transactions(g given) transaction.Config {
	c := transaction.Config{
		TimeoutMax:          duration(g, "transaction.max.timeout.ms"),
		IDExpiration:        duration(g, "transactional.id.expiration.ms"),
		ExpiryCheckInterval: duration(g, "transaction.remove.expired.transaction.cleanup.interval.ms"),
		StatePartitions:     model.Partition(integer(g, "transaction.state.log.num.partitions")),
		StateSegmentBytes:   integer(g, "transaction.state.log.segment.bytes"),
	}
	if g.hasAny("transaction.state.log.min.isr") {
		c.StateMinISR = int(integer(g, "transaction.state.log.min.isr"))
	}
	return c
}

const cleanerBackoff, cleanerMemory = "log.cleaner.backoff.ms", "log.cleaner.dedupe.buffer.size"

func storage(g given) Storage {
	return Storage{
		RetentionCheckInterval: duration(g, "log.retention.check.interval.ms"),
		ProducerCheckInterval:  duration(g, "producer.id.expiration.check.interval.ms"),
		ProducerUserBytesMax:   integer(g, "producer.state.max.bytes.per.user"),
		RecoveryPointInterval:  duration(g, "log.flush.offset.checkpoint.interval.ms"),
		CompactionEnabled:      boolean(g, "log.cleaner.enable"),
		CompactionBackoff:      duration(g, cleanerBackoff),
		CompactionKeyMemoryMax: integer(g, cleanerMemory),
		ReserveBytes:           integer(g, "log.dir.reserve.bytes"),
		ScrubBytesPerSecond:    integer(g, "log.scrub.bytes.per.second"),
		ScrubInterval:          duration(g, "log.scrub.interval.ms"),
	}
}

func logging(g given) Logging {
	l := Logging{Format: LogFormat(g.text("log.format"))}
	if err := l.Level.UnmarshalText([]byte(g.text("log.level"))); err != nil {
		l.Level = slog.LevelInfo // unreachable: slog knows every valid value
	}
	return l
}

// static returns the given broker settings, normalised, with secrets hidden.
func static(g given) map[string]string {
	m := make(map[string]string)
	for _, name := range g.sorted {
		d, ok := settings.LookupBroker(name)
		if !ok {
			d, ok = settings.LookupListener(name)
		}
		switch {
		case !ok || !g.hasAny(name) && !g.allowsEmpty(name):
		case d.Sensitive:
			m[name] = "(hidden)"
		default:
			m[name] = d.Normalize(g.values[name].Text)
		}
	}
	return m
}

// check refuses values that contradict each other.
func (c *Config) check() error {
	if c.Groups.SessionTimeoutMin > c.Groups.SessionTimeoutMax {
		return fmt.Errorf("group.min.session.timeout.ms (%d) is above group.max.session.timeout.ms (%d); lower the one or raise the other",
			c.Groups.SessionTimeoutMin.Milliseconds(), c.Groups.SessionTimeoutMax.Milliseconds())
	}
	v, err := settings.Layers{Static: c.Static}.TopicValues()
	if err != nil {
		return err
	}
	if v.MinCompactionLag > v.MaxCompactionLag {
		return fmt.Errorf("log.cleaner.min.compaction.lag.ms (%d) is above log.cleaner.max.compaction.lag.ms (%d); "+
			"lower the one or raise the other",
			v.MinCompactionLag.Milliseconds(), v.MaxCompactionLag.Milliseconds())
	}
	for _, dir := range append([]string{c.DataDir}, c.LogDirs...) {
		if strings.ContainsRune(dir, 0) {
			return fmt.Errorf("log.dirs: %q is not a valid directory name", dir)
		}
	}
	return nil
}
