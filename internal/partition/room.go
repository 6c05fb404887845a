package partition

import (
	"errors"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/storage"
)

// Full returns why producers are refused because the partition's disk is full, or nil.
func (p *Partition) Full() error {
	err := p.log().Full()
	if err != nil {
		p.unsettle() // the caller refuses a batch
	}
	return err
}

// appendFollower appends what the leader has sent, unless only the disk's reserve is left.
// Offsets that groups commit are appended even then, as on leaders.
func (p *Partition) appendFollower(batches []byte) error {
	if !strings.HasPrefix(p.name.Topic, "__") {
		if err := p.Full(); err != nil {
			return err
		}
	}
	_, err := p.log().AppendFollower(batches)
	return err
}

// roomPause is longer than any disk stays full: askWhenRoom ends the pause.
const roomPause = 365 * 24 * time.Hour

// awaitsRoomLocked reports whether a leader's data was refused because the disk is full. The
// follower is silent until there is room. So it leaves the in-sync set like a slow one, and is
// sent nothing. Then it goes on from where it was.
func (p *Partition) awaitsRoomLocked(err error, now time.Time) bool {
	if !errors.Is(err, storage.ErrNoRoom) {
		return false
	}
	p.mu.pausedUntil = now.Add(roomPause)
	time.AfterFunc(refusedPause, p.askWhenRoom)
	return true
}

// askWhenRoom sends the leader the follower's position again once the disk has room.
func (p *Partition) askWhenRoom() {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.mu.failed != nil:
	case p.Full() != nil:
		time.AfterFunc(refusedPause, p.askWhenRoom)
	default:
		now := time.Now()
		p.mu.pausedUntil = now
		p.mu.replica.Reconnect(now)
		p.applyInMemoryLocked(StreamSends, now)
	}
}
