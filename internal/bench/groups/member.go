package groups

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// joiningMax is how many members connect and join at a time. More would overflow a listener's backlog.
const joiningMax = 32

// member is one of a group. It takes and gives up partitions at once, and otherwise sends heartbeats
// at the interval that it is told.
type member struct {
	group    group
	topics   []string
	protocol protocol
	roster   *roster
	beaten   func(sent time.Time) // is told of each answer; may be nil

	// Its heartbeats are due at origin + (phase + n) × interval. So those of many members
	// stay evenly spread, however a broker has held them up.
	origin time.Time
	phase  float64

	id         string
	connection connection
	epoch      int32
	interval   time.Duration
	owned      []partition
	changed    bool // the coordinator has not been told of owned yet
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
		joins.Go(func() error { return r.start(ctx, m, m.beat) })
	}
	return joins.Wait()
}

// start connects a member and has it join. It stays in the group until ctx ends.
func (r *run) start(ctx context.Context, m *member, join func(context.Context) error) (err error) {
	var id [16]byte // share sessions want a UUID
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
		for pause(ctx, m.untilDue(time.Now())) {
			if err := m.beat(ctx); err != nil {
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

// beat sends a heartbeat, and does what the answer says.
func (m *member) beat(ctx context.Context) error {
	sent := time.Now()
	var t told
	if err := insist(ctx, func() (err error) {
		t, err = m.protocol(ctx, m)
		return err
	}); err != nil {
		return fmt.Errorf("heartbeat of group %s: %w", m.group.id, err)
	}
	if m.beaten != nil {
		m.beaten(sent)
	}
	m.epoch, m.interval = t.epoch, max(t.interval, time.Millisecond)
	if m.changed = t.assigned && !slices.Equal(t.partitions, m.owned); m.changed {
		m.owned = t.partitions
	}
	return m.roster.update(m.id, standing{m.epoch, m.owned})
}

func (m *member) leave(ctx context.Context) {
	defer m.connection.close()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveMax)
	defer cancel()
	m.epoch, m.changed = leaving, false
	_, _ = m.protocol(ctx, m) // if it fails, the group cannot be deleted, which is reported
}
