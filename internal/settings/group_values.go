package settings

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// GroupValues are the values of a group's settings, typed, for each type that the group may have.
type GroupValues struct {
	Consumer ConsumerValues
	Share    ShareValues
	Streams  StreamsValues
}

// Membership is what consumer, share and streams groups have in common.
type Membership struct {
	// Enabled: group.coordinator.rebalance.protocols allows the type.
	Enabled bool
	// HeartbeatInterval is below SessionTimeout.
	HeartbeatInterval, SessionTimeout time.Duration
	// AssignmentInterval is the least time between two assignments.
	AssignmentInterval time.Duration
	MembersMax         int
}

// ConsumerValues are those of a consumer group (KIP-848).
type ConsumerValues struct {
	Membership
	// Assignors has "uniform", "range" or both, the default first.
	Assignors []string
	// Upgrade and Downgrade allow a group with members to leave the classic protocol, and to return to it.
	Upgrade, Downgrade bool
}

// ShareValues are those of a share group (KIP-932).
type ShareValues struct {
	Membership
	LockDuration  time.Duration
	DeliveryLimit int
	LocksMax      int // of one partition
	SessionsMax   int // of the broker, for all groups
	ReadCommitted bool
	Renew         bool
	Reset         OffsetReset
	DeadLetter    DeadLetter
}

// DeadLetter says what becomes of the records that a share group gives up (KIP-1191).
type DeadLetter struct {
	Topic      string // "": they are dropped
	Prefix     string // what Topic has to begin with
	CopyRecord bool
	AutoCreate bool
}

// StreamsValues are those of a streams group (KIP-1071).
type StreamsValues struct {
	Membership
	InitialRebalanceDelay time.Duration
	TaskOffsetInterval    time.Duration
	Standbys              int // of each task
	Warmups               int // of the group
	AcceptableRecoveryLag int64
	RackTags              []string
}

// GroupValues resolves and parses every setting of a group. A value that cannot be read counts
// as its default. The call takes microseconds: keep the result while the layers stay the same.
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
			DeadLetter: DeadLetter{
				Topic:      l.text("errors.deadletterqueue.topic.name"),
				Prefix:     l.text("errors.deadletterqueue.topic.name.prefix"),
				CopyRecord: l.text("errors.deadletterqueue.copy.record.enable") == "true",
				AutoCreate: l.text("errors.deadletterqueue.auto.create.topics.enable") == "true",
			},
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

// groupKinds begin the names of the settings that make a Membership. Never written.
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
	// The two may come from layers that were never checked together. Every member would time out.
	if m.HeartbeatInterval >= m.SessionTimeout {
		m.HeartbeatInterval = m.SessionTimeout / 3
	}
	return m
}

// mustFind finds a group's or a broker's setting. No name is both.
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

// value resolves a group's or a broker's setting without listing its synonyms. altered says that
// the value was set while the brokers ran.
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

// number keeps an altered value within this broker's bounds, as Kafka does: the bounds may have
// changed since the value was checked.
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
