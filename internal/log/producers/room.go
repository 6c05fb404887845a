package producers

import (
	"maps"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// How a Budget bounds the states that its node copies as a follower. A follower cannot refuse them, so a node that holds more
// than one user's limit tells the others how much room it has left. They admit a producer to one of its partitions only if that
// room would admit it too. Each leader lets a user hold as much as is free there, so the follower stays below twice the limit, plus
// each user's Least.

// Room is the room that a node has for more states of producers. Nodes send it to each other as JSON.
type Room struct {
	// Free is how many more states all users together may add. It may be negative.
	Free int64 `json:"free"`
	// Least is how many states a user may hold however many have no known user, since those may all be somebody else's.
	Least int64 `json:"least"`
}

// holding is what a user holds on this node.
type holding struct {
	own int64
	// claim is the quota.Claim of those states and of the ones without a known user in the same topics. Other topics than the one that
	// is asked for are unrelated.
	claim int64
}

// admits reports whether a user may have another state.
func (r Room) admits(h holding) bool { return h.claim < r.Free || h.own < r.Least }

// reportedRoom is the room of another node, and until when it counts.
type reportedRoom struct {
	Room
	until time.Time
}

// room returns this node's room for its own users. The caller holds mu.
func (b *Budget) room() Room {
	return Room{Free: 2*b.limit - b.total, Least: min(b.limit/16, 2*b.limit-b.owned)}
}

// RoomForLeaders returns what this node tells each other node of a cluster, or nil if it has room for everybody.
func (b *Budget) RoomForLeaders(nodes int) *Room {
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
func (b *Budget) RoomChanged() <-chan struct{} { return b.roomChanged }

// SetRoomOf records the result of another node's RoomForLeaders. It counts until the given time, since that node may have restarted
// or left by then.
func (b *Budget) SetRoomOf(node model.NodeID, room *Room, until time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if room == nil {
		delete(b.others, node)
		return
	}
	b.others[node] = reportedRoom{*room, until}
}

// forgetExpiredRooms removes the reports that no longer count. The caller holds mu.
func (b *Budget) forgetExpiredRooms() {
	maps.DeleteFunc(b.others, func(_ model.NodeID, r reportedRoom) bool { return b.clock().After(r.until) })
}
