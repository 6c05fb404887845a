package groups

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
)

// joiningMax is how many members connect and join at a time. More would overflow a listener's backlog.
const joiningMax = 32

// member is a group member. It takes and revokes partitions immediately, and otherwise sends heartbeats at the interval that
// the broker sets.
type member struct {
	group       group
	topics      []string
	protocol    protocol
	view        *groupView
	onHeartbeat func(sent time.Time) // called after each response; may be nil

	// Heartbeats are due at origin + (phase + n) × interval, so that those of many members stay evenly spread even after a
	// broker has delayed them.
	origin time.Time
	phase  float64

	id         string
	connection connection
	epoch      int32
	interval   time.Duration
	owned      []partition
	changed    bool // owned has changed and is not yet reported to the coordinator
}

// startAll has members join, and spreads their heartbeats over the interval.
func (r *run) startAll(ctx context.Context, members []member) error {
	r.Note(fmt.Sprintf("joining: members %d", len(members)))
	joins, going := errgroup.WithContext(ctx)
	joins.SetLimit(joiningMax)
	origin := time.Now()
	for i := 0; i < len(members) && going.Err() == nil; i++ {
		m := &members[i]
		m.origin, m.phase = origin, float64(i)/float64(len(members))
		joins.Go(func() error { return r.start(ctx, m, m.heartbeat) })
	}
	return joins.Wait()
}

// start connects a member and has it join. It stays in the group until ctx ends.
func (r *run) start(ctx context.Context, m *member, join func(context.Context) error) (err error) {
	var id [16]byte // share sessions require a UUID
	_, _ = rand.Read(id[:])
	m.id = base64.RawURLEncoding.EncodeToString(id[:])
	if m.connection, err = r.connect(m.group.coordinator); err != nil {
		return err
	}
	if err := join(ctx); err != nil {
		m.leave(ctx)
		return err
	}
	r.members.Go(func() {
		defer m.leave(ctx)
		for retry.Sleep(ctx, m.untilDue(time.Now())) == nil {
			if err := m.heartbeat(ctx); err != nil {
				r.fail(err)
			}
		}
	})
	return nil
}

func (m *member) untilDue(now time.Time) time.Duration {
	if m.changed {
		return 0
	}
	return m.interval - (now.Sub(m.origin)+time.Duration((1-m.phase)*float64(m.interval)))%m.interval
}

// heartbeat sends a heartbeat and applies the response.
func (m *member) heartbeat(ctx context.Context) error {
	sent := time.Now()
	var t heartbeatResponse
	if err := withRetries(ctx, func() (err error) {
		t, err = m.protocol(ctx, m)
		return err
	}); err != nil {
		return fmt.Errorf("heartbeat of group %s: %w", m.group.id, err)
	}
	if m.onHeartbeat != nil {
		m.onHeartbeat(sent)
	}
	m.epoch, m.interval = t.epoch, max(t.interval, time.Millisecond)
	m.changed = t.assigned && !slices.Equal(t.partitions, m.owned)
	if m.changed {
		m.owned = t.partitions
	}
	return m.view.update(m.id, memberState{m.epoch, m.owned})
}

func (m *member) leave(ctx context.Context) {
	defer m.connection.close()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	m.epoch, m.changed = leaving, false
	_, _ = m.protocol(ctx, m) // a failure shows later, when the group cannot be deleted
}
