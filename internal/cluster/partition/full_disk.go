package partition

import (
	"errors"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/log/storage"
)

// Full returns why producers are refused because the partition's disk is full, or nil.
func (p *Partition) Full() error { return p.log().Full() }

// appendFollower appends the leader's batches, unless the disk is full. Internal topics, such as committed offsets,
// may use the reserve, as they do on leaders.
func (s *Streams) appendFollower(batches []byte) error {
	if !strings.HasPrefix(s.p.name.Topic, "__") {
		if err := s.p.Full(); err != nil {
			return err
		}
	}
	_, err := s.p.log().AppendFollower(batches)
	return err
}

// fullDiskPause is longer than any disk stays full; resumeWhenSpace ends the pause.
const fullDiskPause = 365 * 24 * time.Hour

// pauseIfFullLocked reports whether the leader's data was refused because the disk is full, and if so pauses the
// follower until there is space. Like a slow follower it drops out of the ISR and is sent nothing; later it continues
// where it was.
func (s *Streams) pauseIfFullLocked(err error, now time.Time) bool {
	if !errors.Is(err, storage.ErrNoSpace) {
		return false
	}
	s.pausedUntil = now.Add(fullDiskPause)
	time.AfterFunc(refusedPause, s.resumeWhenSpace)
	return true
}

// resumeWhenSpace sends the leader the follower's position again once the disk has room.
func (s *Streams) resumeWhenSpace() {
	p := s.p
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.mu.failed != nil:
	case p.Full() != nil:
		time.AfterFunc(refusedPause, s.resumeWhenSpace)
	default:
		now := time.Now()
		s.pausedUntil = now
		p.mu.replica.Reconnect(now)
		p.applyInMemoryLocked(StreamSends, now)
	}
}
