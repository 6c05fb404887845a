package producers

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/quota"
)

// ErrProducersFull means that the node has no room for the state of another producer (POLICY_VIOLATION).
var ErrProducersFull = errors.New("too many producers")

// StateBytes is the memory that one producer's state in one log counts as.
const StateBytes = 256

// Budget bounds the producer states of all logs of a node, and divides them among users. It only refuses new
// ones: dropping the state of a producer that may still retry could cause a duplicate. Table.ForgetIdle drops the others.
//
// A user reserves a state before its first batch or transaction in a partition, and the log takes the reservation over
// when it creates the state. Followers and recovery create states without one. Those cannot be refused, and count for
// every user who has a state in the same topic, so that neither a restart nor a new leader gives a user a new share.
//
// A nil Budget has no limit. It may be used concurrently, and takes no other lock under its own.
type Budget struct {
	limit                int64 // states of one user
	replicas             func(model.TopicPartition) []model.NodeID
	clock                func() time.Time
	logger               *slog.Logger
	crowded, roomChanged chan struct{}

	mu           sync.Mutex
	total, owned int64                                       // all states and reservations, and those that have a user
	users        map[model.Principal]map[string]*userAccount // by user and topic
	unowned      map[string]int64                            // by topic
	reserved     map[reservationKey]reservation
	others       map[model.NodeID]reportedRoom // the nodes that are short of room
	refusals     int64
	logged       model.Timestamp
}

// userAccount counts a user's states and reservations in a topic. It exists while there are any.
type userAccount struct {
	user   model.Principal
	topic  string
	states int64
}

type reservationKey struct {
	model.TopicPartition
	producer model.ProducerID
}

type reservation struct {
	owner *userAccount
	used  model.Timestamp
}

// NewBudget returns a budget in which one user can hold userBytesMax, and all together twice as much. replicas
// returns the nodes of a partition, and must not block. clock tells when the reports of other nodes expire.
func NewBudget(
	userBytesMax int64, replicas func(model.TopicPartition) []model.NodeID, clock func() time.Time, logger *slog.Logger,
) *Budget {
	return &Budget{
		limit: userBytesMax / StateBytes, replicas: replicas, clock: clock, logger: logger,
		crowded: make(chan struct{}, 1), roomChanged: make(chan struct{}, 1),
		users: make(map[model.Principal]map[string]*userAccount), unowned: make(map[string]int64),
		reserved: make(map[reservationKey]reservation), others: make(map[model.NodeID]reportedRoom),
	}
}

// Reserve makes room for a producer's state in a partition, or returns an ErrProducersFull. The partition may be on other
// nodes only: a transaction's marker creates a state there, and only its coordinator can refuse that.
func (b *Budget) Reserve(user model.Principal, tp model.TopicPartition, now model.Timestamp, ids ...model.ProducerID) error {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	admitted := false // all or none
	for _, id := range ids {
		key := reservationKey{tp, id}
		r, ok := b.reserved[key]
		if !ok {
			if !admitted {
				if err := b.checkRoom(user, tp, now); err != nil {
					return err
				}
			}
			admitted, r.owner = true, b.accountOf(user, tp.Topic)
			b.add(r.owner, tp.Topic, 1)
		}
		key.Topic = r.owner.topic // the caller's may be a part of a request's buffer
		b.reserved[key] = reservation{r.owner, now}
	}
	return nil
}

// checkRoom returns an ErrProducersFull unless this node and the partition's other replicas have room for another state of a user.
func (b *Budget) checkRoom(user model.Principal, tp model.TopicPartition, now model.Timestamp) error {
	b.forgetExpiredRooms()
	if b.total < b.limit && len(b.others) == 0 {
		return nil
	}
	h := b.holdingOf(user, tp.Topic)
	if !b.room().admits(h) {
		return b.refuse(user, tp.Topic, "this node", now)
	}
	for _, node := range b.replicas(tp) {
		if r, ok := b.others[node]; ok && !r.admits(h) {
			return b.refuse(user, tp.Topic, fmt.Sprint("node ", node), now)
		}
	}
	return nil
}

func (b *Budget) holdingOf(user model.Principal, topic string) holding {
	var own, elsewhere int64
	here := b.unowned[topic]
	for _, t := range b.users[user] {
		own += t.states
		if t.topic == topic {
			here += t.states
		} else {
			elsewhere += t.states + b.unowned[t.topic]
		}
	}
	return holding{own: own, claim: quota.Claim(here+elsewhere, elsewhere)}
}

func (b *Budget) refuse(user model.Principal, topic, node string, now model.Timestamp) error {
	const remedy = "reuse producers instead of creating new ones, shorten producer.id.expiration.ms, " +
		"or raise producer.state.max.bytes.per.user"
	b.refusals++
	if now.Time().Sub(b.logged.Time()) >= time.Minute {
		b.logged = now
		b.logger.Warn("Refused a new producer: "+remedy,
			"principal", user.String(), "topic", topic, "no_room_on", node, "all_users_bytes", b.total*StateBytes)
	}
	b.ExpireSoon()
	return fmt.Errorf("%w: %s remembers each producer in each of its partitions, and has no more memory for those of %s: %s",
		ErrProducersFull, node, user, remedy)
}

func (b *Budget) accountOf(user model.Principal, topic string) *userAccount {
	if b.users[user] == nil {
		b.users[user] = make(map[string]*userAccount)
	}
	t := b.users[user][topic]
	if t == nil {
		t = &userAccount{user: user, topic: strings.Clone(topic)}
		b.users[user][t.topic] = t
	}
	return t
}

// add counts n more states of a topic, or fewer. owner is nil if it is unknown. The caller holds mu.
func (b *Budget) add(owner *userAccount, topic string, n int64) {
	b.total += n
	if n > 0 && b.crowdedLocked() {
		b.ExpireSoon()
	}
	if max(b.total, b.total-n) > b.limit {
		signal(b.roomChanged)
	}
	if owner == nil {
		b.unowned[topic] += n
		if b.unowned[topic] == 0 {
			delete(b.unowned, topic)
		}
		return
	}
	b.owned += n
	owner.states += n
	if owner.states == 0 {
		delete(b.users[owner.user], topic)
	}
	if len(b.users[owner.user]) == 0 {
		delete(b.users, owner.user)
	}
}

// count counts a state that a log has created, for the user who has reserved it.
func (b *Budget) count(tp model.TopicPartition, p *producer) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	key := reservationKey{tp, p.id}
	if r, ok := b.reserved[key]; ok {
		delete(b.reserved, key)
		p.owner = r.owner
	} else {
		b.add(nil, tp.Topic, 1)
	}
}

// release undoes count.
func (b *Budget) release(tp model.TopicPartition, p *producer) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(p.owner, tp.Topic, -1)
	p.owner = nil
}

// ExpireReservations gives up the reservations that were not used for some time.
func (b *Budget) ExpireReservations(now model.Timestamp, after time.Duration) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := len(b.reserved)
	for key, r := range b.reserved {
		if now.Time().Sub(r.used.Time()) >= after {
			delete(b.reserved, key)
			b.add(r.owner, key.Topic, -1)
		}
	}
	if len(b.reserved) < before/2 {
		b.reserved = maps.Collect(maps.All(b.reserved)) // a map does not shrink
	}
}

// Crowded receives when expired and idle states should be removed before their regular time, because the room is needed.
func (b *Budget) Crowded() <-chan struct{} {
	if b == nil {
		return nil
	}
	return b.crowded
}

// ExpireSoon makes Crowded receive.
func (b *Budget) ExpireSoon() { signal(b.crowded) }

// BudgetStats are the figures of a Budget. Nobody is refused while Bytes stays below UserBytesMax on every node.
type BudgetStats struct {
	Bytes        int64 // of all users
	UserBytesMax int64
	Refusals     int64
}

// Stats returns the current figures, or zeros for a nil Budget.
func (b *Budget) Stats() BudgetStats {
	if b == nil {
		return BudgetStats{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return BudgetStats{Bytes: b.total * StateBytes, UserBytesMax: b.limit * StateBytes, Refusals: b.refusals}
}

// signal wakes the receiver of a channel of capacity 1, without blocking. Signals coalesce.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
