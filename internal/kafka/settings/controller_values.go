package settings

import (
	"strconv"
	"time"
)

// SessionTimeout is the setting that says how long a node may send no heartbeat.
const SessionTimeout = "broker.session.timeout.ms"

// The settings of replication factors.
const (
	DefaultFactor      = "default.replication.factor"
	OffsetsFactor      = "offsets.topic.replication.factor"
	ShareStateFactor   = "share.coordinator.state.topic.replication.factor"
	TransactionsFactor = "transaction.state.log.replication.factor"
)

// UsualReplicas is the smallest replication factor that keeps a majority after the loss of one node.
const UsualReplicas = 3

// ReplicationFactorBy returns the replication factor that a setting such as DefaultFactor gives on a cluster of so many brokers. A value
// that is set is never lowered. Without one it is UsualReplicas, or fewer so that a small cluster works.
func (l Layers) ReplicationFactorBy(name string, brokers int) int16 {
	if n, err := strconv.ParseInt(l.Static[name], 10, 16); err == nil {
		return int16(n)
	}
	return int16(min(UsualReplicas, max(brokers, 1)))
}

// Integer returns the value of a broker setting that is a number. A value that was never validated counts as the default.
func (l Layers) Integer(name string) int64 {
	e, _ := l.BrokerSetting(name)
	n, err := strconv.ParseInt(e.Value, 10, 64)
	if err != nil {
		n, _ = strconv.ParseInt(e.Default, 10, 64)
	}
	return n
}

func (l Layers) isTrue(name string) bool {
	e, _ := l.BrokerSetting(name)
	return e.Value == "true"
}

// PreferAfter returns the delay of automatic preferred leader elections; 0 disables them.
func (l Layers) PreferAfter() time.Duration {
	if !l.isTrue("auto.leader.rebalance.enable") {
		return 0
	}
	return time.Duration(l.Integer("leader.imbalance.check.interval.seconds")) * time.Second
}

// BalancerValues holds the settings of the automatic balancer.
type BalancerValues struct {
	Enable         bool
	Interval       time.Duration // between two surveys of the nodes' loads
	BytesPerSecond int64         // that one node sends or receives for reassignments
}

// BalancerValues resolves the settings of the automatic balancer.
func (l Layers) BalancerValues() BalancerValues {
	return BalancerValues{
		Enable: l.isTrue("balancer.enable"), BytesPerSecond: l.Integer("balancer.max.bytes.per.second"),
		Interval: time.Duration(l.Integer("balancer.check.interval.seconds")) * time.Second,
	}
}
