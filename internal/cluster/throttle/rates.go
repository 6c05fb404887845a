package throttle

import (
	"maps"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Rates has a leader's limits in bytes a second: for all followers together, and for each. A
// follower that is not in Followers has no limit of its own.
type Rates struct {
	Leader    int64
	Followers map[model.NodeID]int64
}

// Limited reports whether there is any limit.
func (r Rates) Limited() bool { return r.Leader != Unlimited || len(r.Followers) > 0 }

const (
	leaderRate   = "leader.replication.throttled.rate"
	followerRate = "follower.replication.throttled.rate"
)

// RatesOf returns a node's rates according to the metadata. A follower's rate is divided evenly
// among the leaders that have something throttled to send to it. They know each other by the
// metadata and need not ask. A slow leader leaves its part unused.
func RatesOf(image *meta.Image, node model.NodeID) Rates {
	r := Rates{Leader: rate(image, node, leaderRate)}
	for b := range image.Brokers.All() {
		if limit := rate(image, b.ID, followerRate); b.ID != node && limit != Unlimited {
			if r.Followers == nil {
				r.Followers = make(map[model.NodeID]int64)
			}
			r.Followers[b.ID] = limit
		}
	}
	if len(r.Followers) == 0 {
		return r
	}
	for follower, leaders := range throttledLeaders(image) {
		leaders[node] = struct{}{} // this node may lead more in a moment
		if limit, limited := r.Followers[follower]; limited {
			r.Followers[follower] = limit / int64(len(leaders))
		}
	}
	return r
}

// InForce returns the lowest rate of any broker, and how many topics list throttled replicas. That number is 0 if no broker
// has a rate, since the lists then have no effect.
func InForce(image *meta.Image) (lowest int64, topics int) {
	lowest = Unlimited
	for b := range image.Brokers.All() {
		lowest = min(lowest, rate(image, b.ID, leaderRate), rate(image, b.ID, followerRate))
	}
	if lowest == Unlimited {
		return lowest, 0
	}
	for resource, values := range image.Configs.All() {
		listed := values["leader.replication.throttled.replicas"] != "" || values["follower.replication.throttled.replicas"] != ""
		if listed && resource.Type == meta.TopicResource && image.Topics.ByName(resource.Name) != nil {
			topics++
		}
	}
	return lowest, topics
}

// rate returns a rate setting of a broker, or the default of all brokers.
func rate(image *meta.Image, node model.NodeID, name string) int64 {
	e, ok := settings.Layers{
		Broker:        image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(node))}),
		BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource}),
	}.BrokerSetting(name)
	if !ok {
		panic("throttle: BUG: no broker setting is called " + name)
	}
	limit, err := strconv.ParseInt(e.Value, 10, 64)
	if err != nil || limit < 0 {
		return Unlimited // nothing that AlterConfigs has accepted
	}
	return limit
}

// throttledLeaders returns for each follower the leaders that have something throttled to send to it.
func throttledLeaders(image *meta.Image) map[model.NodeID]map[model.NodeID]struct{} {
	all := make(map[model.NodeID]map[model.NodeID]struct{})
	for resource, values := range image.Configs.All() {
		listed := values["follower.replication.throttled.replicas"]
		topic := image.Topics.ByName(resource.Name)
		if resource.Type != meta.TopicResource || listed == "" || topic == nil {
			continue
		}
		replicas, err := settings.ParseThrottledReplicas(listed)
		if err != nil {
			continue // nothing that AlterConfigs has accepted
		}
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			for _, follower := range p.Replicas {
				if p.Leader == model.NoNode || slices.Contains(p.ISR, follower) || !replicas.Has(int32(i), int32(follower)) {
					continue
				}
				if all[follower] == nil {
					all[follower] = make(map[model.NodeID]struct{})
				}
				all[follower][p.Leader] = struct{}{}
			}
		}
	}
	return all
}

// Equal reports whether two Rates are the same.
func (r Rates) Equal(o Rates) bool {
	return r.Leader == o.Leader && maps.Equal(r.Followers, o.Followers)
}
