package storage

import (
	"maps"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// How a ProducerBudget bounds the states that its node copies as a follower. A follower cannot refuse them, so a node that holds more
// than one user's limit tells the others how much room it has left. They admit a producer to one of its partitions only if that
// room would admit it too. Each leader lets a user hold as much as is free there, so the follower stays below twice the limit, plus
// each user's Least.

// ProducerRoom is the room that a node has for more states of producers. Nodes send it to each other as JSON.
type ProducerRoom struct {
	// Free is how many more states all users together may add. It may be negative.
	Free int64 `json:"free"`
	// Few is how many states count as few, for a user in one topic.
	Few int64 `json:"few"`
	// Least is how many states a user may hold even if none are free.
	Least int64 `json:"least"`
}

// holding counts what a user holds on this node, with the states of the same topics whose user is unknown.
type holding struct {
	all, inTopic int64
	own          int64 // of all, those that are known to be the user's
}

// admits reports whether a user may have another state in a topic. As in quota.Pool, it may hold as much as is still free.
func (r ProducerRoom) admits(h holding) bool {
	return h.all < r.Free ||
		// One application does not stop the others of its user. Without authentication, all have the same user.
		h.inTopic < r.Few && h.all < 3*r.Free ||
		// States without an owner stop nobody who has hardly any.
		h.own < r.Least
}

// reportedRoom is the room of another node, and until when it counts.
type reportedRoom struct {
	ProducerRoom
	until time.Time
}

// room returns this node's room for its own users. The caller holds mu.
func (b *ProducerBudget) room() ProducerRoom {
	few := b.limit / 16
	return ProducerRoom{Free: 2*b.limit - b.total, Few: few, Least: min(few, 2*b.limit-b.owned)}
}

// RoomForLeaders returns what this node tells each other node of a cluster, or nil if it has room for everybody.
func (b *ProducerBudget) RoomForLeaders(nodes int) *ProducerRoom {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total <= b.limit {
		return nil
	}
	r := b.room()
	r.Least /= int64(max(nodes, 1)) // each of them grants it
	return &r
}

// RoomChanged receives when the result of RoomForLeaders may have changed.
func (b *ProducerBudget) RoomChanged() <-chan struct{} { return b.roomChanged }

// SetRoomOf records the result of another node's RoomForLeaders. It counts until the given time, since that node may have restarted
// or left by then.
func (b *ProducerBudget) SetRoomOf(node model.NodeID, room *ProducerRoom, until time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if room == nil {
		delete(b.others, node)
		return
	}
	b.others[node] = reportedRoom{*room, until}
}

// forgetExpiredRooms removes the reports that no longer count. The caller holds mu.
func (b *ProducerBudget) forgetExpiredRooms() {
	maps.DeleteFunc(b.others, func(_ model.NodeID, r reportedRoom) bool { return time.Now().After(r.until) })
}
