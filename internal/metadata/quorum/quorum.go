package quorum

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Errors of Submit, besides those of the context and the commands. The command may have been carried out despite them.
// Only a NotLeaderError says that it was not.
var (
	// ErrStopped means that Run has returned, or is about to.
	ErrStopped = errors.New("the metadata quorum has stopped")
	// ErrOutcomeUnknown means that this node lost leadership, and either received a snapshot that covers the command's
	// entry (the image shows whether it was carried out), or could not complete a membership change.
	ErrOutcomeUnknown = errors.New("another node leads the metadata quorum, and whether the command was carried out is not known")
)

// NotLeaderError reports that this node is not the leader, and did not carry out the command.
type NotLeaderError struct{ Leader model.NodeID } // NoNode if unknown

func (e *NotLeaderError) Error() string {
	if e.Leader == model.NoNode {
		return "this node does not lead the metadata quorum, and no leader is known"
	}
	return fmt.Sprintf("this node does not lead the metadata quorum, node %d does", e.Leader)
}

// Transport carries messages to other nodes. Send must not block, and may drop what it cannot deliver; messages to one
// node stay in order. It may retain the messages, but must not modify them. NodeOf(Message.To) is the recipient. The
// outcome of a snapshot (MsgSnap) must be passed to ReportSnapshot.
type Transport interface {
	Send(messages []*Message)
}

// Options configures a Quorum.
type Options struct {
	Node model.NodeID
	// Voters lists the voters of a new cluster; empty means this node alone. It is used only if the directory is
	// empty, and must then be the same on all voters.
	Voters []model.NodeID
	// Join makes a node with an empty directory wait to be added to a cluster (Change) instead of starting one. Voters
	// is then ignored.
	Join bool
	// AwaitsCampaign keeps the only voter of a quorum with other members from electing itself before Campaign or SkipTerms is called.
	// Raft would never look at those members' logs, which are newer if the voter's disk is an old copy.
	AwaitsCampaign bool
	// ClusterID is the id for a new cluster; "": a random one.
	ClusterID     string
	FS            vfs.FS
	Dir           string // the data directory
	Disk          *storage.Disk
	CleanShutdown bool // as in storage.Options
	Logger        *slog.Logger
	Transport     Transport // may be nil with a single voter
	// Publish is called with new images, in order, and the delta from the previous one; the first delta is from the
	// empty image. Images may be skipped, and their changes are then in the next delta. It may block; Submit and Image
	// wait for it.
	Publish func(meta.Delta, *meta.Image)
	// Follow, if not nil, is called like Publish but on its own goroutine, so that neither waits for the other. It
	// must not block; Confirm and Decide wait for it.
	Follow func(meta.Delta, *meta.Image)
	// Lead, if not nil, is called with the term in which this node leads and may decide, after Follow has seen
	// everything that was committed before that term. It is called with 0 when leadership ends. It runs on Follow's
	// goroutine, and must not block.
	Lead func(term uint64)
	// LeaderChanged, if not nil, is called by the loop when Leader changes. It must not block.
	LeaderChanged func()
	// Env returns the environment for deciding commands. The quorum fills in Index and Voters.
	Env func() controller.Env
	// Snapshots says how often a snapshot is taken; zero means DefaultSnapshotLimits.
	Snapshots SnapshotLimits
	// Repair, if not nil, lets the node replace damaged or outdated metadata. Without it, New or Run fail.
	Repair *Repair
	// Spare makes the node keep a second copy of the metadata while it is the only member, and rebuild damaged metadata from that.
	// ClusterID must then be that of the data directory, if that has one.
	Spare bool
	// Served is set if the node has served with this data directory, so that missing metadata is damage, and no new cluster.
	Served bool
}

// requestsQueuedMax limits the commands that are queued behind the entry in flight. Further ones block in Submit.
const requestsQueuedMax = 256

// Quorum is this node's member of the metadata quorum. Methods other than Run and Close may be called concurrently,
// and before Run.
type Quorum struct {
	o         Options
	logger    *slog.Logger
	store     *store   // nil while the node has withdrawn
	machine   *Machine // owned by the loop once Run is called
	requests  chan *request
	steps     chan func(*Machine)
	publisher *publisher // calls Publish
	follower  *publisher // calls Follow and Lead
	spare     *spare     // nil without Options.Spare
	contacts  *contacts
	counter   counter
	status    atomic.Pointer[Status]
	applied   atomic.Pointer[meta.Image]
	recovered chan struct{} // closed once applied has what was on disk at startup
	members   atomic.Pointer[Members]
	logged    atomic.Uint64
	opened    atomic.Pointer[logEnd] // see Opened; nil if the log was never opened
	withdrawn atomic.Pointer[error]
	stopped   chan struct{}
	failure   error // why the loop ended; read only after stopped is closed

	// Owned by the loop:
	waiting          []*request         // taken from requests
	outdated         error              // the proof that the log is outdated or has diverged, once there is one
	saving           bool               // a snapshot is being written
	held             bool               // the machine gets no ticks: see Options.AwaitsCampaign
	leading          uint64             // the term last announced to Lead, or 0
	saved            chan savedSnapshot // capacity 1
	clock            clock
	appliedFile      appliedFile
	heartbeatWaiters heartbeatWaiters
	snapshot         SnapshotLimits
}

// New opens the metadata log and snapshots in the data directory, or bootstraps them. It starts no goroutine. Call
// Close at the end, after Run has returned.
func New(o Options) (*Quorum, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Publish == nil {
		o.Publish = func(meta.Delta, *meta.Image) {}
	}
	if o.Follow == nil {
		o.Follow = func(meta.Delta, *meta.Image) {}
	}
	if o.LeaderChanged == nil {
		o.LeaderChanged = func() {}
	}
	if o.Lead == nil {
		o.Lead = func(uint64) {}
	}
	if o.Env == nil {
		o.Env = func() controller.Env { return controller.Env{} }
	}
	if o.Snapshots == (SnapshotLimits{}) {
		o.Snapshots = DefaultSnapshotLimits()
	}
	voters := o.Voters
	switch {
	case o.Join:
		voters = nil
	case len(voters) == 0:
		voters = []model.NodeID{o.Node}
	}
	q := &Quorum{
		o: o, logger: o.Logger,
		requests: make(chan *request, requestsQueuedMax), steps: make(chan func(*Machine), stepsQueuedMax),
		publisher: newPublisher(o.Publish, func(uint64) {}), follower: newPublisher(o.Follow, o.Lead), contacts: newContacts(),
		recovered: make(chan struct{}), stopped: make(chan struct{}), saved: make(chan savedSnapshot, 1), snapshot: o.Snapshots,
	}
	if o.Spare {
		q.spare = newSpare(&q.o)
		q.publisher.before = func(image *meta.Image) error { return q.spare.keep(image, q.Members(), q.status.Load().Term) }
	}
	err := q.openOrRebuild(voters)
	switch {
	case !isDamage(err):
	case o.Repair != nil && o.Repair.Member:
		err = q.standBy(err)
		if err == nil {
			q.noteMachine()
		}
	case o.Served:
		err = fmt.Errorf("%w, and %w", err, ErrNoSpare)
	}
	if err != nil {
		return nil, fmt.Errorf("open the cluster's metadata: %w", err)
	}
	return q, nil
}

// member reports whether the node had its cluster's metadata before this run.
func (q *Quorum) member() bool { return q.o.Served || q.o.Repair != nil && q.o.Repair.Member }

// open opens the store, and makes the machine.
func (q *Quorum) open(voters []model.NodeID, clean bool) error {
	o := &q.o
	st, image, err := openStore(storeOptions{
		fs: o.FS, disk: o.Disk, dir: o.Dir, clean: clean, member: q.member(), voters: voters, logger: o.Logger,
	})
	if err != nil {
		return err
	}
	applied := readApplied(o.FS, st.dir)
	m, err := NewMachine(MachineOptions{
		Node: o.Node, Storage: st, Image: image, Logger: o.Logger, Crashed: !clean && q.member(), applied: applied,
	})
	opened := logEnd{index: st.lastIndex()}
	if err == nil {
		opened.term, err = st.Term(opened.index)
	}
	if err != nil {
		return errors.Join(err, st.log.log.Close())
	}
	q.opened.Store(&opened)
	q.store, q.machine, q.appliedFile = st, m, appliedFile{fs: o.FS, dir: st.dir, written: applied}
	q.noteMachine()
	return nil
}

// noteMachine shows the state of a new machine to other goroutines.
func (q *Quorum) noteMachine() {
	q.applied.Store(q.machine.Image())
	q.noteStatus()
}

// Run takes part in the quorum until ctx ends, and then returns nil. An error is fatal: a disk failure, or unreadable
// metadata that cannot be replaced.
func (q *Quorum) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return q.publisher.run(ctx) })
	g.Go(func() error { return q.follower.run(ctx) })
	g.Go(func() error {
		defer close(q.stopped)
		q.failure = q.loop(ctx, g)
		return q.failure
	})
	if q.spare == nil {
		return g.Wait()
	}
	g.Go(func() error { return q.spare.run(ctx) })
	if err := g.Wait(); err != nil {
		return err
	}
	return q.spare.flush()
}

// Close closes the log. No other call may be in progress.
func (q *Quorum) Close() error {
	if q.store == nil {
		return nil
	}
	return q.store.log.log.Close()
}

// Submit has a command decided, and returns its result once the records are committed, applied and published on this
// node. It returns a *NotLeaderError if another node leads, and waits while no leader is known. If ctx ends first, the
// command may still be carried out.
func (q *Quorum) Submit(ctx context.Context, command controller.Command) (any, error) {
	r := newRequest(ctx)
	r.command = command
	result, err := q.queue(r)
	if errors.Is(err, ErrStopped) || err != nil && errors.Is(err, ctx.Err()) {
		err = fmt.Errorf("submit %s: %w", command.Name(), err)
	}
	return result, err
}

// Decide is Submit on behalf of another node. It does not wait for Options.Publish here; the other node waits until it
// has published the returned index. A rejection has an index too: that of an image that it is based on.
func (q *Quorum) Decide(ctx context.Context, command controller.Command) (result any, index uint64, err error) {
	r := newRequest(ctx)
	r.command, r.followed = command, true
	result, err = q.queue(r)
	return result, q.applied.Load().Index, err
}

// Propose submits one of the active controller's own commands without waiting. The command is decided in the given
// term or not at all, and its outcome shows in the image. It is dropped if the queue is full.
func (q *Quorum) Propose(command controller.Command, term uint64) {
	r := newRequest(context.Background())
	r.command, r.term = command, term
	select {
	case q.requests <- r:
	default:
		q.logger.Debug("dropped a command of the controller: the queue is full", "type", command.Name())
	}
}

// ChangeMembers changes the members of the quorum, and returns when the change is complete. It returns a
// *NotLeaderError if another node leads, and ErrMembers or a related error if the change is rejected. If ctx ends
// first, or with ErrOutcomeUnknown, the change may still take effect.
func (q *Quorum) ChangeMembers(ctx context.Context, change Change) error {
	r := newRequest(ctx)
	r.change = &change
	if _, err := q.queue(r); err != nil {
		return fmt.Errorf("change the members of the metadata quorum: %w", err)
	}
	return nil
}

// LeaderGone reports that a node's process is dead (Machine.LeaderGone).
func (q *Quorum) LeaderGone(ctx context.Context, node model.NodeID) error {
	return q.enqueue(ctx, func(m *Machine) { m.LeaderGone(node) })
}

// Campaign makes this node start an election, which it loses if the others have a leader. It does not wait.
func (q *Quorum) Campaign(ctx context.Context) error {
	return q.enqueue(ctx, func(m *Machine) {
		q.held = false
		if err := m.Campaign(); err != nil {
			q.logger.Debug("no election was called", "error", err)
		}
	})
}

// TransferLeadership makes this node, if it leads, transfer its leadership to another voter. It does not wait.
func (q *Quorum) TransferLeadership(ctx context.Context) error {
	return q.enqueue(ctx, (*Machine).TransferLeadership)
}

// Confirm returns nil once this node is proven to have led the quorum at some moment since the call (Machine.Confirm),
// and Follow has seen everything that was committed before the call. It returns a *NotLeaderError if this node does
// not lead.
func (q *Quorum) Confirm(ctx context.Context) error {
	r := newRequest(ctx)
	r.followed = true
	err := q.enqueue(ctx, func(m *Machine) {
		if err := m.Confirm(r); err != nil {
			r.done <- Reply{Err: err}
		}
	})
	if err != nil {
		return err
	}
	_, err = q.await(r)
	return err
}

// request is a caller that waits for a command, membership change or confirmation. It serves as the Machine's token.
type request struct {
	ctx     context.Context
	command controller.Command
	term    uint64  // the only one in which command may be decided; 0: any
	change  *Change // set instead of command
	barrier bool    // likewise: see Copy
	// followed is set if the reply waits for Options.Follow instead of Publish.
	followed bool
	done     chan Reply // capacity 1
}

func newRequest(ctx context.Context) *request { return &request{ctx: ctx, done: make(chan Reply, 1)} }

func (q *Quorum) queue(r *request) (any, error) {
	select {
	case q.requests <- r:
		return q.await(r)
	case <-r.ctx.Done():
		return nil, r.ctx.Err()
	case <-q.stopped:
		return nil, q.stopError()
	}
}

func (q *Quorum) await(r *request) (any, error) {
	select {
	case reply := <-r.done:
		if reply.Err != nil {
			return nil, reply.Err
		}
		return reply.Result, nil
	case <-r.ctx.Done():
		return nil, r.ctx.Err()
	case <-q.stopped:
		return nil, q.stopError()
	}
}

func (q *Quorum) stopError() error {
	if q.failure != nil {
		return fmt.Errorf("%w: %w", ErrStopped, q.failure)
	}
	return ErrStopped
}

// Members returns the members of the quorum, as far as this node knows.
func (q *Quorum) Members() Members { return *q.members.Load() }

// Image returns the newest published image, or the empty image before the first.
func (q *Quorum) Image() *meta.Image { return q.publisher.image.Load() }

// Applied returns the newest committed image, published or not. Once Recovered is closed it has what this node knew
// before it restarted, except perhaps the log's last entry after a power loss, while Image may still be waiting for a leader. It is for
// callers that must not wait. Partition roles follow Image.
func (q *Quorum) Applied() *meta.Image { return q.applied.Load() }

// Recovered is closed when Run has applied what this node knew before its start.
func (q *Quorum) Recovered() <-chan struct{} { return q.recovered }

// Await waits for a published image for which until returns true, and returns it.
func (q *Quorum) Await(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error) {
	for {
		image, changed := q.publisher.next()
		if until(image) {
			return image, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return image, ctx.Err()
		case <-q.stopped:
			return image, q.stopError()
		}
	}
}

// Step handles a message from another node. It blocks while the queue is full.
func (q *Quorum) Step(ctx context.Context, message *Message) error {
	q.contacts.heard(message.GetFrom()) // here, since the loop may wait for the disk
	return q.enqueue(ctx, func(m *Machine) {
		if q.Withdrawn() != nil {
			return
		}
		q.counter.received(message)
		if err := m.Step(message); errors.Is(err, ErrForgotten) || errors.Is(err, errDiverged) {
			q.outdated = err
		} else if err != nil {
			q.logger.Debug("raft message dropped", "type", message.GetType().String(), "from", NodeOf(message.GetFrom()), "err", err)
		}
	})
}

// ReportSnapshot reports whether a snapshot has reached a node. Until then the node is sent no entries.
func (q *Quorum) ReportSnapshot(ctx context.Context, node model.NodeID, delivered bool) error {
	return q.enqueue(ctx, func(m *Machine) { m.ReportSnapshot(node, delivered) })
}

// ReportUnreachable reports that messages to a node were lost.
func (q *Quorum) ReportUnreachable(ctx context.Context, node model.NodeID) error {
	return q.enqueue(ctx, func(m *Machine) { m.ReportUnreachable(node) })
}

func (q *Quorum) enqueue(ctx context.Context, step func(*Machine)) error {
	select {
	case q.steps <- step:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-q.stopped:
		return ErrStopped
	}
}
