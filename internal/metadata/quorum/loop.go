package quorum

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// stepsQueuedMax limits the events that are queued for the loop.
const stepsQueuedMax = 256

// savedSnapshot is the outcome of writing a snapshot.
type savedSnapshot struct {
	*Snapshot
	err error
}

// participate drives the machine until ctx ends.
func (q *Quorum) participate(ctx context.Context, g *errgroup.Group) (err error) {
	defer q.clock.stop()
	defer q.appliedFile.close()
	defer func() {
		// Raft panics if reading its storage fails.
		if p := recover(); p != nil {
			if q.store.err == nil {
				panic(p)
			}
			err = q.store.err
		}
	}()
	q.logger.Info("Raft cluster initialized", "voters", q.machine.Members().Voters, "node", q.o.Node,
		"index", q.store.lastIndex(), "snapshot", q.store.newest.index)
	if q.machine.CaughtUp() {
		q.offer(nil)
	}
	for first := true; ctx.Err() == nil; first = false {
		if q.outdated != nil {
			return q.outdated
		}
		if err := q.processReadies(ctx, g); err != nil {
			if ctx.Err() != nil {
				return nil // the fsync was abandoned, it did not fail
			}
			return err
		}
		if first { // the membership changes in the log are applied by now
			q.held = q.o.AwaitsCampaign && q.machine.onlyVoter() && !q.machine.Alone()
			q.noteRecovered()
		}
		if first && q.machine.Alone() {
			if err := q.machine.Campaign(); err != nil {
				return fmt.Errorf("elect the only voter: %w", err)
			}
			continue
		}
		if q.decide() {
			if err := q.poll(); err != nil {
				return err
			}
			continue
		}
		if err := q.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// noteRecovered closes q.recovered, unless it is closed.
func (q *Quorum) noteRecovered() {
	select {
	case <-q.recovered:
	default:
		close(q.recovered)
	}
}

// wait waits for the next event and passes it to the machine. With one voter, the only events are requests, saved
// snapshots and the end of ctx.
func (q *Quorum) wait(ctx context.Context) error {
	var requests chan *request
	if q.machine.CanDecide() || q.machine.HasOtherLeader() {
		requests = q.requests
	}
	select {
	case <-ctx.Done():
	case r := <-requests:
		q.waiting = append(q.waiting, r)
	case step := <-q.steps:
		step(q.machine)
		q.drainSteps()
	case <-q.ticksDue():
		q.drainSteps() // messages that arrived before the timeout come first
		q.tick()
	case s := <-q.saved:
		return q.finishSnapshot(s)
	case <-q.appliedFile.syncDue:
		return q.appliedFile.sync()
	}
	return nil
}

// ticksDue returns a channel that fires when the machine is to get ticks, or nil.
func (q *Quorum) ticksDue() <-chan time.Time {
	if q.held && q.machine.onlyVoter() {
		return nil
	}
	return q.clock.due(q.machine)
}

// poll is wait without blocking. It keeps events flowing while requests arrive continuously.
func (q *Quorum) poll() error {
	q.drainSteps()
	select {
	case s := <-q.saved:
		return q.finishSnapshot(s)
	case <-q.ticksDue():
		q.tick()
	default:
	}
	return nil
}

// drainSteps handles all queued events, so that one fsync covers them all.
func (q *Quorum) drainSteps() {
	for range stepsQueuedMax {
		select {
		case step := <-q.steps:
			step(q.machine)
		default:
			return
		}
	}
}

// processReadies carries out the machine's Readies until there are none.
func (q *Quorum) processReadies(ctx context.Context, g *errgroup.Group) error {
	for {
		rd, err := q.machine.Ready()
		if err != nil {
			return err
		}
		if rd == nil {
			break
		}
		began := time.Now()
		for i := range rd.Steps {
			if err := rd.Steps[i].Perform(ctx, q.store, q.send); err != nil {
				return err
			}
		}
		replies, err := q.machine.Advance(rd)
		if err != nil {
			return err
		}
		q.noteApplied()
		q.counter.advanced(q.machine, rd.raft.Entries, began)
		if q.machine.CaughtUp() {
			q.offer(replies)
		} else {
			deliverReplies(replies) // only errors: nothing was carried out
		}
	}
	q.applied.Store(q.machine.Image())
	q.maybeSnapshot(g)
	q.noteLead()
	q.heartbeatWaiters.note(q.machine.Leads() && !q.machine.Alone(), &NotLeaderError{Leader: q.machine.Leader()})
	q.noteStatus()
	return nil
}

// noteApplied writes the file last-applied, before anybody sees the entry. No leader can replace an entry of the only member.
func (q *Quorum) noteApplied() {
	if m := q.machine; m.caughtUp && !m.Alone() {
		if err := q.appliedFile.write(logEnd{m.appliedTerm, m.applied}); err != nil {
			q.logger.Debug("the last applied entry was not noted", "error", err)
		}
	}
}

// noteLead announces leadership once the image has everything that was committed before it, and announces its loss.
func (q *Quorum) noteLead() {
	m := q.machine
	leading := uint64(0)
	if term := m.Term(); m.Leads() && (q.leading == term || m.CanDecide() && m.CaughtUp()) {
		leading = term
	}
	if leading != q.leading {
		q.leading = leading
		q.follower.offerLead(leading, m.Image())
	}
}

// offer passes the image to both publishers, with the replies that wait for it.
func (q *Quorum) offer(replies []Reply) {
	image := q.machine.Image()
	q.applied.Store(image)
	followed, published := splitReplies(replies)
	q.follower.offer(image, followed)
	q.publisher.offer(image, published)
}

func (q *Quorum) send(messages []*Message) {
	if q.o.Transport != nil {
		q.counter.sent(messages)
		q.o.Transport.Send(messages)
	}
}

// decide has the machine decide the waiting requests, or rejects them if another node leads. It reports whether there
// may be a Ready now.
func (q *Quorum) decide() bool {
	switch {
	case q.machine.HasOtherLeader():
		q.takeRequests()
		for _, r := range q.waiting {
			r.done <- Reply{Err: &NotLeaderError{Leader: q.machine.Leader()}}
		}
		q.waiting = nil
		return false
	case !q.machine.CanDecide():
		return false
	}
	q.takeRequests()
	requests := q.waiting
	if q.machine.Image().ClusterID == "" {
		requests = append([]*request{q.initCluster()}, requests...)
	}
	if len(requests) == 0 {
		return false
	}
	if change := requests[0].change; change != nil {
		q.waiting = requests[1:]
		if err := q.machine.ChangeMembers(requests[0], *change); err != nil {
			requests[0].done <- Reply{Err: err}
		}
		return true
	}
	if requests[0].barrier {
		q.waiting = requests[1:]
		if err := q.machine.proposeBarrier(requests[0]); err != nil {
			requests[0].done <- Reply{Err: err}
		}
		return true
	}
	q.decideCommands(requests)
	return true
}

// decideCommands decides the requests up to the next membership change or barrier.
func (q *Quorum) decideCommands(requests []*request) {
	var proposals []Proposal
	for len(requests) > 0 && requests[0].change == nil && !requests[0].barrier {
		if r := requests[0]; r.ctx.Err() == nil { // otherwise the caller has gone
			proposals = append(proposals, Proposal{Token: r, Command: r.command, Term: r.term})
		}
		requests = requests[1:]
	}
	env := q.o.Env()
	if env.Now.IsZero() {
		env.Now = time.Now()
	}
	if env.NewID == nil {
		env.NewID = model.NewUUID
	}
	ready, left := q.machine.Decide(proposals, env)
	waiting := make([]*request, 0, len(left)+len(requests))
	for _, p := range left {
		waiting = append(waiting, p.Token.(*request))
	}
	q.waiting = append(waiting, requests...)
	if len(ready) > 0 {
		q.offer(ready)
	}
}

// takeRequests moves queued requests to q.waiting, without blocking.
func (q *Quorum) takeRequests() {
	for len(q.waiting) < requestsQueuedMax {
		select {
		case r := <-q.requests:
			q.waiting = append(q.waiting, r)
		default:
			return
		}
	}
}

// initCluster returns the request with which the first leader sets the cluster id.
func (q *Quorum) initCluster() *request {
	id := q.o.ClusterID
	if id == "" {
		id = model.NewUUID().String()
	}
	r := newRequest(context.Background())
	r.command = controller.InitCluster{ID: id}
	return r
}

// maybeSnapshot starts writing a snapshot if one is needed.
func (q *Quorum) maybeSnapshot(g *errgroup.Group) {
	if q.saving || !q.machine.WantsSnapshot(q.snapshot) {
		return
	}
	q.saving = true
	s, image := q.machine.TakeSnapshot()
	g.Go(func() error {
		s.Data = meta.EncodeSnapshot(image)
		q.saved <- savedSnapshot{s, q.store.SaveSnapshot(s)}
		return nil
	})
}

func (q *Quorum) finishSnapshot(s savedSnapshot) error {
	q.saving = false
	if s.err != nil {
		return s.err
	}
	index := s.GetMetadata().GetIndex()
	if err := q.store.Compact(s.Snapshot, q.machine.Keep(q.snapshot)); err != nil {
		return fmt.Errorf("compact the metadata log to %d: %w", index, err)
	}
	q.store.err = nil // the snapshot has replaced what was unreadable
	q.logger.Info("Metadata snapshot written", "index", index, "term", s.GetMetadata().GetTerm(), "bytes", len(s.GetData()))
	return nil
}
