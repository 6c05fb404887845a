package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// aheadBytesMin is the size of a response from which the next fetch is sent before the append.
	aheadBytesMin = 256 << 10
	// throttleMax limits the pause that a source's quota can ask for at a time.
	throttleMax = 5 * time.Minute
)

var (
	errNewEpoch = errors.New("it has a new leader epoch here")
	errExpired  = errors.New("the login has expired")
)

// lane copies some partitions over one connection. A task that has a problem goes back to the link. The lane ends with its
// last task, or with the connection.
type lane struct {
	*link
	address string
	options *client.Options
	// inbox has the tasks that are assigned and not yet collected, and load counts all. link.queue guards both.
	inbox []*task
	load  int

	conn    *conn
	tasks   []*task
	session session
	// inFlight is set while a fetch is unanswered. throttled is the end of the pause that the source has asked for (KIP-219).
	inFlight  bool
	throttled time.Time
	// trimmed is when the lane last had the link follow the source's starts.
	trimmed time.Time
	// behind counts the tasks for which the source has more.
	behind int
	// uncommitted has the appends that may not be committed, oldest first, and uncommittedBytes their sum.
	uncommitted      []appended
	uncommittedBytes int
}

func (n *lane) run(ctx context.Context) {
	err := n.copyAll(ctx)
	tasks := append(n.tasks, n.collect(n, 0, true)...)
	if err == nil || ctx.Err() != nil {
		return
	}
	for _, t := range tasks {
		if t.problem == nil {
			t.problem = atBroker(n.address, err)
		}
	}
	n.giveBack(tasks)
}

// copyAll returns nil when no task is left.
func (n *lane) copyAll(ctx context.Context) (err error) {
	if n.conn, err = dial(ctx, n.options, n.address, n.buffers); err != nil {
		return err
	}
	defer n.conn.close()
	if _, err := n.conn.metadata(n.mirror.SourceID, nil); err != nil {
		return err
	}
	for {
		if !n.inFlight {
			if err := n.prepare(ctx); err != nil || len(n.tasks) == 0 {
				return err
			}
			if err := n.send(); err != nil {
				return err
			}
		}
		if err := n.receive(ctx); err != nil {
			return err
		}
	}
}

// prepare waits until the next fetch may be sent, and brings the list of tasks up to date.
func (n *lane) prepare(ctx context.Context) error {
	n.awaitCommits(ctx)
	for from, _ := n.pace.allowance(); later(from, n.throttled).After(time.Now()); from, _ = n.pace.allowance() {
		if err := retry.Sleep(ctx, time.Until(later(from, n.throttled))); err != nil {
			return err
		}
	}
	if n.expired() {
		return errExpired
	}
	for {
		var failed []*task
		n.tasks = slices.DeleteFunc(n.tasks, func(t *task) bool {
			if t.fetchable() {
				return false
			}
			failed = append(failed, t)
			return true
		})
		if len(failed) > 0 {
			n.forget(failed)
			n.session.renew()
			n.giveBack(failed)
		}
		fresh := n.collect(n, len(n.tasks), false)
		if len(fresh) == 0 {
			return nil
		}
		n.tasks = append(n.tasks, fresh...)
		slices.SortFunc(n.tasks, byName)
		n.session.renew()
		if err := n.narrow(fresh); err != nil {
			return err
		}
	}
}

func (n *lane) expired() bool { return !n.conn.expires.IsZero() && time.Now().After(n.conn.expires) }

// fetchable reports whether a task's attempt goes on. If not, it has a problem afterwards.
func (t *task) fetchable() bool {
	switch role := t.p.State(); {
	case t.problem != nil:
	case role.LeaderEpoch != t.epoch || t.ended.Load():
		t.problem = errNewEpoch
	case role.Mirrored.Halt != "":
		t.problem = errHalted
	}
	return t.problem == nil
}

func (n *lane) send() error {
	newest, err := n.conn.version(kmsg.Fetch, 4, fetchByID)
	if err != nil {
		return err
	}
	_, bytes := n.pace.allowance()
	n.inFlight = true
	return n.conn.send(n.session.request(n.tasks, newest, bytes, n.behind))
}

// receive reads a response and acts on it.
func (n *lane) receive(ctx context.Context) error {
	r := kmsg.NewPtrFetchResponse()
	r.Version = n.session.version
	buf, err := n.conn.receive(ctx, r)
	if err != nil {
		return err
	}
	defer n.buffers.put(buf)
	now := time.Now()
	n.inFlight, n.throttled = false, now.Add(min(time.Duration(r.ThrottleMillis)*time.Millisecond, throttleMax))
	switch code := r.ErrorCode; {
	case code == 0:
	case n.session.epoch != 0 && (code == kerr.FetchSessionIDNotFound.Code || code == kerr.InvalidFetchSessionEpoch.Code):
		n.session.renew()
		return nil
	default:
		return fmt.Errorf("fetch: %w", kerr.ErrorForCode(code))
	}
	n.session.answered(r.SessionID)
	if r.ThrottleMillis > 0 && len(r.Topics) == 0 && n.probes() {
		n.session.renew() // Kafka withholds all partitions from a throttled response
	}
	h := n.read(r)
	n.pace.spend(h.bytes, now)
	if h.bytes >= aheadBytesMin && n.mayFetchAhead(h) {
		if err := n.send(); err != nil {
			return err
		}
	}
	if err := n.conclude(ctx, h.probes); err != nil {
		return err
	}
	n.appendAll(ctx, h.pieces)
	n.publish(h, now)
	return nil
}

func (n *lane) probes() bool {
	return slices.ContainsFunc(n.tasks, func(t *task) bool { return t.stage == probing })
}

// mayFetchAhead reports whether prepare would change nothing, so that the source can work on the next fetch during the appends.
func (n *lane) mayFetchAhead(h *harvest) bool {
	from, _ := n.pace.allowance()
	n.dropCommitted()
	if n.uncommittedBytes+h.bytes > uncommittedBytesMax || later(from, n.throttled).After(time.Now()) || n.expired() ||
		slices.ContainsFunc(n.tasks, func(t *task) bool { return t.stage != copying || !t.fetchable() }) {
		return false
	}
	n.queue.Lock()
	defer n.queue.Unlock()
	return len(n.inbox) == 0
}
