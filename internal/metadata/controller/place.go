package controller

import (
	"hash/fnv"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// placer assigns the replicas of new partitions to brokers that are unfenced and not shutting down. It prefers brokers
// with few replicas, so a new broker is favoured until it has its share.
//
// A partition's leader is the broker that is the preferred replica of the fewest partitions, within the topic's
// preferred.leader.racks if one of them has a broker. Each further replica goes
// to a rack with the fewest replicas of this partition; within it, to a broker with (nearly) the fewest replicas; and
// among those, to the one that is second after this leader in the fewest of the topic's partitions. A failed leader's
// partitions thus spread over several brokers.
//
// Within one topic, a broker should lead and hold at most 50% more than an even share, or one more, so that a new broker
// does not get all the traffic of the next topic. Ties are broken by a ring of brokers in which neighbours are in
// different racks where possible, starting at a position derived from the topic's name:
//
//	racks a: 1 4 · b: 2 5 · c: 3        ring: 1 2 3 4 5
//
// If too few brokers are up, those that are down get replicas too, last in order and outside the ISR. A topic with
// three replicas can thus be created while one of three nodes is down, and is complete once that node returns.
//
// Cordoned brokers get no replicas. The exception is an internal topic that could not be created otherwise: groups and
// transactions must work during maintenance, and with their full replication factor.
//
// Brokers that cannot append (Verdicts) are chosen after those that can, so that no only replica is placed there.
//
// Brokers on which the topic's creator has no room (replicaLimit) come last, but racks go first: no room in a rack is a refusal,
// not a partition that survives fewer failures.
//
// Placement otherwise ignores disk usage. It scans all partitions once, and all brokers once
// per new replica; there are only tens of brokers.
type placer struct {
	image      *meta.Image
	verdicts   Verdicts
	limit      *replicaLimit
	wholePool  bool // as in replicaLimit.take
	ring, down []*meta.Broker
	cordoned   []*meta.Broker
	racks      []int   // the number of each broker's rack, by position in the ring
	held, led  []int32 // replicas and preferred replicas of all topics, by position in the ring

	// State for the topic that is being placed.
	leaderRacks                []string
	topicHeld, topicLed        []int32
	heldMax                    []int32   // the most that topicHeld may become within the limit
	follow                     [][]int32 // partitions by leader and second replica
	start, heldShare, ledShare int32
	inRack                     []int32 // replicas per rack of the partition that is being placed
}

func newPlacer(image *meta.Image, env Env) *placer {
	p := newPlacerAvoiding(image, newReplicaLimit(image, env), image.Cordoned)
	p.verdicts = env.Verdicts
	return p
}

func newPlacerAvoiding(image *meta.Image, limit *replicaLimit, cordoned func(model.NodeID) bool) *placer {
	p := &placer{image: image, limit: limit}
	var order []string // racks, in the order of their first broker
	byRack := make(map[string][]*meta.Broker)
	numbers := make(map[string]int)
	for _, b := range image.Brokers.WithoutControllers().Sorted() {
		if cordoned(b.ID) {
			p.cordoned = append(p.cordoned, b)
			continue
		}
		if b.Fenced || b.Leaving {
			p.down = append(p.down, b)
			continue
		}
		if byRack[b.Rack] == nil {
			numbers[b.Rack] = len(order)
			order = append(order, b.Rack)
		}
		byRack[b.Rack] = append(byRack[b.Rack], b)
	}
	for left := true; left; {
		left = false
		for _, rack := range order {
			if brokers := byRack[rack]; len(brokers) > 0 {
				p.ring, byRack[rack], left = append(p.ring, brokers[0]), brokers[1:], true
				p.racks = append(p.racks, numbers[rack])
			}
		}
	}
	p.inRack = make([]int32, len(order))
	p.held, p.led = make([]int32, len(p.ring)), make([]int32, len(p.ring))
	places := p.positions()
	for topic := range image.Topics.All() {
		places.count(topic.Partitions, p.held, p.led)
	}
	return p
}

// positions maps brokers to their positions in the ring.
type positions map[model.NodeID]int

func (p *placer) positions() positions {
	all := make(positions, len(p.ring))
	for i, b := range p.ring {
		all[b.ID] = i
	}
	return all
}

// count adds the partitions' replicas to held, and their preferred replicas to led.
func (all positions) count(partitions []meta.Partition, held, led []int32) {
	for i := range partitions {
		for k, n := range partitions[i].Target() {
			if at, ok := all[n]; ok {
				held[at]++
				if k == 0 {
					led[at]++
				}
			}
		}
	}
}

// place assigns count new partitions of factor replicas each to a topic that already has the partitions in have. The caller
// takes them from the limit.
func (p *placer) place(have []meta.Partition, count, factor int, topic, creator string, leaderRacks []string) ([]meta.Partition, *wire.Error) {
	spare, internal := p.down, isInternal(topic)
	if internal && len(p.ring) == 0 && len(p.cordoned) > 0 { // only a cordoned broker can lead
		anywhere := newPlacerAvoiding(p.image, p.limit, func(model.NodeID) bool { return false })
		return anywhere.place(have, count, factor, topic, creator, leaderRacks)
	}
	if lacking := factor - len(p.ring) - len(p.down); lacking > 0 && internal {
		spare = slices.Concat(spare, p.cordoned[:min(lacking, len(p.cordoned))])
	}
	switch registered := len(p.ring) + len(p.down) + len(p.cordoned); {
	case factor > registered:
		return nil, wire.Errorf(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only %d "+
				"broker(s) are registered.",
			factor, factor, registered)
	case factor > len(p.ring)+len(spare), len(p.ring) == 0 && len(p.cordoned) > 0:
		return nil, wire.Errorf(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): %d of %d broker(s) are cordoned. End that with chronik node uncordon %d.",
			factor, len(p.cordoned), registered, p.cordoned[0].ID)
	case len(p.ring) == 0:
		return nil, wire.Errorf(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): All brokers are currently fenced.", factor)
	}
	alive := min(factor, len(p.ring))
	p.begin(have, len(have)+count, alive, topic)
	p.leaderRacks, p.heldMax = leaderRacks, slices.Clone(p.topicHeld)
	for at, b := range p.ring {
		free := p.limit.free(b.ID, creator, p.wholePool)
		p.heldMax[at] += int32(min(free.live, free.stored, count))
	}
	partitions := make([]meta.Partition, count)
	for i := range partitions {
		isr := p.replicas(alive)
		replicas := isr
		for j := range factor - alive {
			replicas = append(slices.Clip(replicas), spare[(int(p.start)+len(have)+i+j)%len(spare)].ID)
		}
		partitions[i] = meta.Partition{Replicas: replicas, ISR: isr, Leader: isr[0]}
	}
	return partitions, nil
}

// begin resets the per-topic state for a topic that will have the given number of partitions.
func (p *placer) begin(have []meta.Partition, partitions, factor int, topic string) {
	size := len(p.ring)
	hash := fnv.New32a()
	hash.Write([]byte(topic)) // never fails
	p.start = int32(hash.Sum32() % uint32(size))
	p.topicHeld, p.topicLed = make([]int32, size), make([]int32, size)
	if len(have) > 0 {
		p.positions().count(have, p.topicHeld, p.topicLed)
	}
	p.follow = make([][]int32, size)
	p.ledShare, p.heldShare = topicShare(partitions, size), topicShare(partitions*factor, size)
	p.ledShare = min(p.ledShare, max(1, int32(partitions)-1)) // even in a small topic, one broker does not lead every partition
}

// topicShare returns how many of a topic's count replicas or leaders one broker takes before others are preferred.
func topicShare(count, brokers int) int32 {
	return int32((count+brokers-1)/brokers + max(1, count/(2*brokers)))
}

// replicas chooses the replicas of one partition, the leader first, and adds them to the counts.
func (p *placer) replicas(factor int) []model.NodeID {
	clear(p.inRack)
	leader := p.best(p.leads)
	p.led[leader]++
	p.topicLed[leader]++
	if p.follow[leader] == nil {
		p.follow[leader] = make([]int32, len(p.ring))
	}
	replicas := make([]model.NodeID, 0, factor)
	used := make([]bool, len(p.ring))
	least := slices.Min(p.held)
	for at := leader; ; {
		used[at] = true
		p.held[at]++
		p.topicHeld[at]++
		p.inRack[p.racks[at]]++
		if replicas = append(replicas, p.ring[at].ID); len(replicas) == factor {
			return replicas
		}
		at = p.best(func(i int) (precedence, bool) { return p.follows(leader, i, least), !used[i] })
		if len(replicas) == 1 {
			p.follow[leader][at]++
		}
	}
}

// precedence ranks a broker. It is compared lexicographically, and the lowest wins.
type precedence [7]int32

// best returns the ring position with the lowest precedence. Ties go to the first from the topic's start position.
func (p *placer) best(of func(at int) (precedence, bool)) int {
	best, found := 0, false
	var least precedence
	for i := range p.ring {
		at := int(p.start) + i
		if at >= len(p.ring) {
			at -= len(p.ring)
		}
		if x, ok := of(at); ok && (!found || x.before(&least)) {
			best, least, found = at, x, true
		}
	}
	return best
}

func (x *precedence) before(y *precedence) bool {
	for i := range x {
		if x[i] != y[i] {
			return x[i] < y[i]
		}
	}
	return false
}

func (p *placer) leads(at int) (precedence, bool) {
	elsewhere := int32(1)
	if slices.Contains(p.leaderRacks, p.ring[at].Rack) {
		elsewhere = 0
	}
	return precedence{
		over(p.topicHeld[at], p.heldMax[at]), p.unwritable(at), elsewhere, over(p.topicLed[at], p.ledShare),
		p.led[at], p.topicLed[at], p.held[at],
	}, true
}

// unwritable returns 1 if a broker cannot append, and otherwise 0.
func (p *placer) unwritable(at int) int32 {
	return over(int32(p.verdicts[p.ring[at].ID].Grade), int32(Unwritable))
}

// heldSlack is by how many replicas a broker may exceed the minimum and still count as equal. Without slack, followers
// would be chosen in the same order every time.
const heldSlack = 2

func (p *placer) follows(leader, at int, least int32) precedence {
	return precedence{
		p.inRack[p.racks[at]], over(p.topicHeld[at], p.heldMax[at]), p.unwritable(at), over(p.topicHeld[at], p.heldShare),
		max(least+heldSlack, p.held[at]), p.follow[leader][at], p.held[at],
	}
}

// over returns 1 if a share is used up, and otherwise 0.
func over(have, share int32) int32 {
	if have >= share {
		return 1
	}
	return 0
}
