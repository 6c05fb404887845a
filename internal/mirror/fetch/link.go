package fetch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

const (
	// lanesMax is how many connections a link has to one broker. Each has one fetch in flight, and on a long line the source's
	// socket buffer limits each.
	lanesMax = 8
	// complainEvery is how often a link logs that partitions are not copied.
	complainEvery = time.Minute
)

// link is one mirror's share of a node. Its goroutine finds the source's leaders for the tasks that wait.
type link struct {
	*Service
	mirror *meta.Mirror
	pace   pace
	wake   chan struct{}
	cancel context.CancelFunc
	group  sync.WaitGroup

	// These belong to the link's goroutine. options is nil until the first connection.
	options    *client.Options
	control    *conn
	brokers    []string // as the source has advertised them
	dials      int
	complained time.Time

	queue struct {
		sync.Mutex // a leaf
		waiting    []*task
		lanes      map[string][]*lane // by the broker's address
	}
}

func newLink(s *Service, m *meta.Mirror) *link {
	l := &link{Service: s, mirror: m, wake: make(chan struct{}, 1)}
	l.queue.lanes = make(map[string][]*lane)
	return l
}

func (l *link) start(ctx context.Context) {
	ctx, l.cancel = context.WithCancel(ctx)
	l.group.Go(func() { l.run(ctx) })
}

// stop returns when the link and its lanes have ended. Its tasks may go to another link then.
func (l *link) stop() {
	l.cancel()
	l.group.Wait()
	l.unsettle(l.mirror.Name)
}

// offer hands tasks to the link, and has it look at all that wait.
func (l *link) offer(tasks ...*task) {
	l.queue.Lock()
	defer l.queue.Unlock()
	l.queue.waiting = append(l.queue.waiting, tasks...)
	signal(l.wake)
}

func (l *link) run(ctx context.Context) {
	defer l.hangUp()
	retry := time.NewTimer(0)
	defer retry.Stop()
	for ctx.Err() == nil {
		due, next := l.takeDue(time.Now())
		if len(due) > 0 {
			l.route(ctx, due)
			continue
		}
		l.followStarts(ctx)
		retry.Stop()
		if !next.IsZero() {
			retry.Reset(time.Until(next))
		}
		select {
		case <-l.wake:
		case <-retry.C:
		case <-ctx.Done():
		}
	}
}

// takeDue takes the waiting tasks whose time has come, and returns the time of the next; zero if there is none. A halted task waits
// for new metadata.
func (l *link) takeDue(now time.Time) (due []*task, next time.Time) {
	l.queue.Lock()
	defer l.queue.Unlock()
	l.queue.waiting = slices.DeleteFunc(l.queue.waiting, func(t *task) bool {
		switch {
		case t.ended.Load():
			return true
		case t.p.State().Mirrored.Halt != "":
		case t.retryAt.Sub(now) < backoffMin/2: // those that failed together stay together
			due = append(due, t)
			return true
		case next.IsZero() || t.retryAt.Before(next):
			next = t.retryAt
		}
		return false
	})
	return due, next
}

// giveBack ends the attempts of tasks that have a problem, and lets them wait.
func (l *link) giveBack(tasks []*task) {
	for _, t := range tasks {
		l.fail(t, t.problem)
	}
	l.offer(tasks...)
}

// assign gives tasks to the lanes of a broker: each to a new lane, or to the one with the fewest.
func (l *link) assign(ctx context.Context, address string, tasks []*task) {
	l.queue.Lock()
	defer l.queue.Unlock()
	for _, t := range tasks {
		if len(l.queue.lanes[address]) < lanesMax {
			n := &lane{link: l, address: address, options: l.options}
			l.queue.lanes[address] = append(l.queue.lanes[address], n)
			l.group.Go(func() { n.run(ctx) })
		}
		n := slices.MinFunc(l.queue.lanes[address], func(a, b *lane) int { return a.load - b.load })
		n.inbox, n.load = append(n.inbox, t), n.load+1
	}
}

// collect returns the tasks that were assigned to a lane, which keeps so many others. A lane that has none then, or that ends, gets no more.
func (l *link) collect(n *lane, kept int, ends bool) []*task {
	l.queue.Lock()
	defer l.queue.Unlock()
	tasks := n.inbox
	n.inbox, n.load = nil, kept+len(tasks)
	if ends || n.load == 0 {
		l.queue.lanes[n.address] = slices.DeleteFunc(l.queue.lanes[n.address], func(other *lane) bool { return other == n })
		if len(l.queue.lanes[n.address]) == 0 {
			delete(l.queue.lanes, n.address)
		}
	}
	return tasks
}

// followStarts deletes the records that the source has deleted. Lanes wake the link while there are any, and so does new metadata.
func (l *link) followStarts(ctx context.Context) {
	m := l.image.Load().Mirrors.ByName(l.mirror.Name)
	if m == nil {
		return
	}
	var changes []alteration
	l.mu.Lock()
	for p, t := range l.mu.tasks {
		if g := &t.progress; t.mirror == m.Name && g.settled && g.sourceStart > p.State().Start {
			a := alteration{t: t}
			a.Topic, a.Partition, a.LeaderEpoch, a.Start = p.TopicID(), p.Name().Partition, g.epoch, g.sourceStart
			changes = append(changes, a)
		}
	}
	l.mu.Unlock()
	needed := changes[:0]
	for _, a := range changes {
		kept, _, _ := m.Checkpoint.Bounds(a.Topic, a.Partition)
		a.Start = rules.FollowStart(a.Start, a.t.p.Offsets().HighWatermark, kept)
		if a.Start > a.t.p.State().Start {
			needed = append(needed, a)
		}
	}
	l.alter(ctx, needed)
}
