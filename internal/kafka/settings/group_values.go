package settings

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// GroupValues holds a group's parsed settings, for each type that the group can have.
type GroupValues struct {
	Consumer ConsumerValues
	Share    ShareValues
	Streams  StreamsValues
}

// Membership holds the settings that consumer, share and streams groups have in common.
type Membership struct {
	// Enabled is set if group.coordinator.rebalance.protocols allows the type.
	Enabled bool
	// HeartbeatInterval is below SessionTimeout.
	HeartbeatInterval, SessionTimeout time.Duration
	// AssignmentInterval is the minimum time between two assignments.
	AssignmentInterval time.Duration
	MembersMax         int
}

// ConsumerValues holds the settings of a consumer group (KIP-848).
type ConsumerValues struct {
	Membership
	// Assignors has "uniform", "range" or both, the default first.
	Assignors []string
	// Upgrade and Downgrade allow a group with members to leave the classic protocol, and to return to it.
	Upgrade, Downgrade bool
}

// ShareValues holds the settings of a share group (KIP-932).
type ShareValues struct {
	Membership
	LockDuration  time.Duration
	DeliveryLimit int
	LocksMax      int // per partition
	SessionsMax   int // per broker, for all groups together
	ReadCommitted bool
	Renew         bool
	Reset         OffsetReset
	DeadLetter    DeadLetter
	Backoff       Backoff
	Delay         time.Duration // the age below which no record is delivered
}

// Backoff says how long a share group's records wait between deliveries. They do not wait if First is 0. A Max below
// First is valid, and shortens every wait: release 0.5 has stored such pairs, and scripts change one value after the other.
type Backoff struct{ First, Max time.Duration }

const (
	backoffFirst   = "share.retry.backoff.ms"
	backoffLongest = "share.retry.backoff.max.ms"
)

// backoffMax returns share.retry.backoff.max.ms. Its default never shortens a first wait that the group has set.
func (l Layers) backoffMax() int64 {
	if _, set := l.Group[backoffLongest]; set {
		return l.number(backoffLongest)
	}
	return max(l.number(backoffLongest), l.number(backoffFirst))
}

// After returns the wait after a record's nth delivery has failed.
func (b Backoff) After(deliveries int) time.Duration {
	wait := b.First
	for ; deliveries > 1 && 0 < wait && wait < b.Max; deliveries-- {
		wait *= 2
	}
	return min(wait, b.Max)
}

// Total returns the sum of the waits before a record's last delivery. A shorter outage of the consumers archives no record.
func (b Backoff) Total(deliveryLimit int) (total time.Duration) {
	for n := 1; n < deliveryLimit; n++ {
		total += b.After(n)
	}
	return total
}

// The settings of a group for dead letters.
const (
	DeadLetterTopic = "errors.deadletterqueue.topic.name"
	DeadLetterCopy  = "errors.deadletterqueue.copy.record.enable"
)

// DeadLetter says what happens to records that a share group rejects or has delivered too often (KIP-1191).
type DeadLetter struct {
	Topic string // "": they are dropped
	// Prefix is the brokers' prefix for dead-letter topics. Topic needs it only if it is set explicitly, which is
	// PrefixRequired: a team that may create only topics of its own prefix could otherwise have none.
	Prefix         string
	PrefixRequired bool
	CopyRecord     bool
	AutoCreate     bool
}

// HasPrefix reports whether the topic's name begins with the brokers' prefix.
func (d DeadLetter) HasPrefix() bool { return strings.HasPrefix(d.Topic, d.Prefix) }

// Creates reports whether the brokers create the topic if it is missing.
func (d DeadLetter) Creates() bool { return d.AutoCreate && d.HasPrefix() }

func (l Layers) deadLetter() DeadLetter {
	prefix, _ := l.BrokerSetting("errors.deadletterqueue.topic.name.prefix")
	return DeadLetter{
		Topic: l.text(DeadLetterTopic), Prefix: prefix.Value, PrefixRequired: prefix.Source != FromDefault,
		CopyRecord: l.text(DeadLetterCopy) == "true", AutoCreate: l.text("errors.deadletterqueue.auto.create.topics.enable") == "true",
	}
}

// StreamsValues holds the settings of a streams group (KIP-1071).
type StreamsValues struct {
	Membership
	InitialRebalanceDelay time.Duration
	TaskOffsetInterval    time.Duration
	Standbys              int // per task
	Warmups               int // per group
	AcceptableRecoveryLag int64
	RackTags              []string
}

// GroupValues resolves and parses every setting of a group. An invalid value is replaced by its default. The call
// takes microseconds, so keep the result while the layers stay the same.
func (l Layers) GroupValues() GroupValues {
	policy := strings.ToLower(l.text("group.consumer.migration.policy"))
	assignors, err := parseAssignors(l.text("group.consumer.assignors"))
	if err != nil {
		assignors = SplitList(mustFind("group.consumer.assignors").Default)
	}
	reset, _ := parseOffsetReset(l.text("share.auto.offset.reset"))
	return GroupValues{
		Consumer: ConsumerValues{
			Membership: l.membership("consumer"),
			Assignors:  assignors,
			Upgrade:    policy != "disabled" && policy != "downgrade",
			Downgrade:  policy != "disabled" && policy != "upgrade",
		},
		Share: ShareValues{
			Membership:    l.membership("share"),
			LockDuration:  Milliseconds(l.number("share.record.lock.duration.ms")),
			DeliveryLimit: int(l.number("share.delivery.count.limit")),
			LocksMax:      int(l.number("share.partition.max.record.locks")),
			SessionsMax:   int(l.number("group.share.max.share.sessions")),
			ReadCommitted: l.text("share.isolation.level") == "read_committed",
			Renew:         l.text("share.renew.acknowledge.enable") != "false",
			Reset:         reset,
			Backoff:       Backoff{Milliseconds(l.number(backoffFirst)), Milliseconds(l.backoffMax())},
			Delay:         Milliseconds(l.number("share.delivery.delay.ms")),
			DeadLetter:    l.deadLetter(),
		},
		Streams: StreamsValues{
			Membership:            l.membership("streams"),
			InitialRebalanceDelay: Milliseconds(l.number("streams.initial.rebalance.delay.ms")),
			TaskOffsetInterval:    Milliseconds(l.number("streams.task.offset.interval.ms")),
			Standbys:              int(l.number("streams.num.standby.replicas")),
			Warmups:               int(l.number("streams.num.warmup.replicas")),
			AcceptableRecoveryLag: l.number("streams.acceptable.recovery.lag"),
			RackTags:              SplitList(l.text("streams.rack.aware.assignment.tags")),
		},
	}
}

// groupKinds are the name prefixes of the settings in Membership.
var groupKinds = [...]string{"consumer", "share", "streams"}

const (
	heartbeatSuffix = ".heartbeat.interval.ms"
	sessionSuffix   = ".session.timeout.ms"
)

func (l Layers) membership(kind string) Membership {
	m := Membership{
		// Kafka serves share groups whatever the list says.
		Enabled:            kind == "share" || slices.Contains(SplitList(l.text("group.coordinator.rebalance.protocols")), kind),
		HeartbeatInterval:  Milliseconds(l.number(kind + heartbeatSuffix)),
		SessionTimeout:     Milliseconds(l.number(kind + sessionSuffix)),
		AssignmentInterval: Milliseconds(l.number(kind + ".assignment.interval.ms")),
		MembersMax:         int(l.number("group." + kind + ".max.size")),
	}
	// The two values may come from layers that were never checked together, and then every member would time out.
	if m.HeartbeatInterval >= m.SessionTimeout {
		m.HeartbeatInterval = m.SessionTimeout / 3
	}
	return m
}

// mustFind finds a group or broker setting. No name is both.
func mustFind(name string) *Definition {
	d, ok := LookupGroup(name)
	if !ok {
		d, ok = LookupBroker(name)
	}
	if !ok {
		panic("settings: BUG: no group or broker setting is called " + name)
	}
	return d
}

// value resolves a group or broker setting without listing its synonyms. altered reports that it was set at run time.
func (l Layers) value(d *Definition) (value string, altered bool) {
	if value, ok := l.Group[d.Name]; ok {
		return d.Normalize(value), true
	}
	name := d.Name
	if len(d.Fallbacks) > 0 {
		name = d.Fallbacks[0]
	}
	for _, layer := range [...]map[string]string{l.Broker, l.BrokerDefault} {
		if value, ok := layer[name]; ok {
			return d.Normalize(value), true
		}
	}
	if value, ok := l.Static[name]; ok {
		return d.Normalize(value), false
	}
	return d.Default, false
}

func (l Layers) text(name string) string {
	value, _ := l.value(mustFind(name))
	return value
}

// number returns a numeric setting. As in Kafka, a value that was set at run time is clamped to this broker's bounds,
// which may have changed since the value was checked.
func (l Layers) number(name string) int64 {
	d := mustFind(name)
	value, altered := l.value(d)
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		n, _ = strconv.ParseInt(d.Default, 10, 64)
	}
	if altered && d.Least != "" {
		n = max(n, l.number(d.Least))
	}
	if altered && d.Most != "" {
		n = min(n, l.number(d.Most))
	}
	return n
}
