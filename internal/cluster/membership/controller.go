package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// probeTimeout bounds a probe. A working network answers sooner, and on a broken one the session expires soon.
const probeTimeout = 500 * time.Millisecond

// ActiveControllerOptions configure an ActiveController.
type ActiveControllerOptions struct {
	Node    model.NodeID
	Timing  controller.Timing
	Quorum  *quorum.Quorum
	Network Network
	// Ask delivers an election question to this node's own Member.
	Ask func(from model.NodeID, q controller.Question)
	// Elected, if not nil, is called with how long a partition had no leader.
	Elected func(time.Duration)
	// Unclean, if not nil, is called for each unclean election.
	Unclean func()
	// Settings gives the settings that govern the cluster.
	Settings meta.ClusterSettings
	Logger   *slog.Logger
}

// ActiveController fences brokers and elects partition leaders while this node leads the metadata quorum. It feeds
// events to a controller.Supervisor and performs its effects. All methods may be called concurrently.
type ActiveController struct {
	o ActiveControllerOptions

	mu struct {
		sync.Mutex
		supervisor *controller.Supervisor // nil while this node is not the active controller
		term       uint64
		image      *meta.Image
		alarm      *time.Timer
		leaderless map[partitionKey]time.Time // since when
		ended      chan struct{}              // closed on resignation; nil while not active
	}
}

type partitionKey struct {
	topic     model.TopicID
	partition model.Partition
}

// ErrNotController means that another node is the active controller, or none is.
var ErrNotController = errors.New("this node is not the active controller")

// NewActiveController returns an ActiveController that does nothing until Lead is called.
func NewActiveController(o ActiveControllerOptions) *ActiveController {
	f := &ActiveController{o: o}
	f.mu.image = new(meta.Image)
	return f
}

// Lead makes this node the active controller in a term, or resigns if term is 0. Calls are ordered with those of
// Apply (quorum.Options.Lead).
func (f *ActiveController) Lead(term uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.term = term
	if f.mu.alarm != nil {
		f.mu.alarm.Stop()
	}
	if term == 0 {
		if f.mu.supervisor != nil {
			f.o.Logger.Info("No longer the active controller")
		}
		f.mu.supervisor = nil
		if f.mu.ended != nil {
			close(f.mu.ended)
			f.mu.ended = nil
		}
		return
	}
	if f.mu.ended == nil {
		f.mu.ended = make(chan struct{})
	}
	now := time.Now()
	f.o.Logger.Info("Active controller", "term", term, "brokers", f.mu.image.Brokers.Len())
	f.mu.leaderless = make(map[partitionKey]time.Time)
	f.recordElectionsLocked(meta.Diff(nil, f.mu.image), nil, now)
	local := controller.Local{Node: f.o.Node, Settings: f.o.Settings}
	f.mu.supervisor = controller.NewSupervisor(f.mu.image, now, f.o.Timing, local)
	// Brokers that died with the last controller have no connection here that could end.
	for b := range f.mu.image.Brokers.All() {
		if b.ID != f.o.Node {
			f.mu.supervisor.ConnectionLost(now, b.ID)
		}
	}
	f.performEffectsLocked(now)
}

// Resigned returns a channel that is closed when this node stops being the active controller, or nil if it is not
// active now.
func (f *ActiveController) Resigned() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.ended
}

// Apply is called with each committed change of the metadata.
func (f *ActiveController) Apply(delta meta.Delta, image *meta.Image) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.mu.image
	f.mu.image = image
	if f.mu.supervisor == nil {
		return
	}
	now := time.Now()
	f.logFencedLeadersLocked(delta, old)
	f.recordElectionsLocked(delta, old, now)
	f.mu.supervisor.Apply(delta, image, now)
	f.performEffectsLocked(now)
}

// Heartbeat handles a broker's heartbeat. It answers only after the quorum has confirmed that this node was still
// the controller when the heartbeat arrived, because leases depend on that (quorum.Machine.Confirm). A later
// confirmation is as good, so all brokers share Raft's next heartbeat, unless the heartbeat is urgent.
func (f *ActiveController) Heartbeat(ctx context.Context, beat controller.Heartbeat) (controller.HeartbeatAnswer, error) {
	arrived := time.Now()
	f.handle(func(s *controller.Supervisor, _ time.Time) { s.HeartbeatArrived(arrived, beat) })
	prove := f.o.Quorum.ConfirmSoon
	if f.urgent(beat) {
		prove = f.o.Quorum.Confirm
	}
	if err := prove(ctx); err != nil {
		return controller.HeartbeatAnswer{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.supervisor == nil {
		return controller.HeartbeatAnswer{}, ErrNotController
	}
	now := time.Now()
	answer := f.mu.supervisor.Heartbeat(arrived, now, beat)
	if beat.Node == f.o.Node && f.mu.supervisor.Verdicts()[beat.Node].Grade != controller.Fit {
		f.o.Quorum.TransferLeadershipAvoiding(f.mu.supervisor.NoSuccessors())
	}
	f.performEffectsLocked(now)
	return answer, nil
}

// urgent reports whether a broker's start or shutdown waits for the response, or the verdict on its disk.
func (f *ActiveController) urgent(beat controller.Heartbeat) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := f.mu.image.Brokers.ByID(beat.Node)
	return beat.Leave || b == nil || b.Fenced || beat.First || beat.Disk != nil && beat.Disk.Troubled()
}

// CutOff is Supervisor.CutOff; it is false unless this node is the active controller.
func (f *ActiveController) CutOff() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.supervisor != nil && f.mu.supervisor.CutOff(time.Now())
}

// Answer handles a broker's answer to an election question.
func (f *ActiveController) Answer(a controller.Answer) {
	f.handle(func(s *controller.Supervisor, now time.Time) { s.Answer(now, a) })
}

// Decided is called with the result of each command. The supervisor runs the elections that an ElectUncleanly
// command has asked for. It first has to see the image on which the command was decided. An older image may have fewer
// replicas up. If this node no longer leads, the router repeats the command, which is safe since it writes no records.
func (f *ActiveController) Decided(ctx context.Context, result any) error {
	r, ok := result.(controller.UncleanlyElecting)
	if !ok {
		return nil
	}
	if err := f.o.Quorum.Confirm(ctx); err != nil {
		return err
	}
	var partitions []controller.PartitionRef
	for i := range r.Partitions {
		if r.Partitions[i].Err == nil {
			partitions = append(partitions, r.Partitions[i].Of)
		}
	}
	f.handle(func(s *controller.Supervisor, now time.Time) { s.ElectUncleanly(now, partitions) })
	return nil
}

// ConnectionLost reports that a node's connection has ended, so its process may be dead.
func (f *ActiveController) ConnectionLost(node model.NodeID) {
	f.handle(func(s *controller.Supervisor, now time.Time) { s.ConnectionLost(now, node) })
}

// handle passes an event to the supervisor, if this node is active, and performs the effects.
func (f *ActiveController) handle(event func(*controller.Supervisor, time.Time)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.supervisor == nil {
		return
	}
	now := time.Now()
	event(f.mu.supervisor, now)
	f.performEffectsLocked(now)
}

// performEffectsLocked performs the supervisor's effects, and sets the timer for its next tick.
func (f *ActiveController) performEffectsLocked(now time.Time) {
	effects := f.mu.supervisor.Effects()
	for _, command := range effects.Commands {
		f.logCommand(command)
		f.o.Quorum.Propose(command, f.mu.term)
	}
	for _, q := range effects.Questions {
		if q.Node == f.o.Node {
			go f.o.Ask(f.o.Node, q) // which may answer before it returns
			continue
		}
		f.o.Network.Send(q.Node, KindQuestion, encode(q))
	}
	for i := range effects.Unclean {
		f.logUncleanElection(&effects.Unclean[i])
	}
	for _, node := range effects.Probes {
		if b := f.mu.image.Brokers.ByID(node); b != nil {
			go f.probe(node, b.Epoch)
		}
	}
	if next, ok := f.mu.supervisor.NextTick(); ok {
		wait := max(next.Sub(now), time.Millisecond)
		if f.mu.alarm == nil {
			f.mu.alarm = time.AfterFunc(wait, f.tick)
		} else {
			f.mu.alarm.Reset(wait)
		}
	}
}

func (f *ActiveController) tick() {
	f.handle(func(s *controller.Supervisor, now time.Time) { s.Tick(now) })
}

// probe checks whether anything listens on a node's cluster port. It ends within probeTimeout.
func (f *ActiveController) probe(node model.NodeID, epoch model.BrokerEpoch) {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	err := f.o.Network.Probe(ctx, node)
	f.handle(func(s *controller.Supervisor, now time.Time) {
		switch {
		case errors.Is(err, peer.ErrRefused):
			f.o.Logger.Debug("a node's cluster port refuses connections", "node", node)
			s.ProbeRefused(now, node, epoch)
		case err == nil:
			s.ProbeAnswered(now, node)
		}
	})
}

// logCommand logs the leaders that an ElectLeaders command proposes.
func (f *ActiveController) logCommand(command controller.Command) {
	c, ok := command.(controller.ElectLeaders)
	if !ok {
		return
	}
	var clean []leadership
	for i := range c.Elections {
		e := &c.Elections[i]
		if topic := f.mu.image.Topics.ByID(e.Topic); topic != nil {
			partition := model.TopicPartition{Topic: topic.Name, Partition: e.Partition}
			if e.Unclean {
				f.o.Logger.Warn("Electing a leader uncleanly", "partition", partition, "node", e.Leader)
				continue
			}
			clean = append(clean, leadership{partition, e.Leader, 0})
		}
	}
	logBatch(f.o.Logger, "Electing first ISR member as leader", len(clean), func(i int) []any {
		return []any{"partition", clean[i].partition, "node", clean[i].leader}
	})
}

// leadership is a partition with its leader.
type leadership struct {
	partition model.TopicPartition
	leader    model.NodeID
	epoch     model.LeaderEpoch
}

// logUncleanElection logs which records an unclean election may have lost.
func (f *ActiveController) logUncleanElection(e *controller.UncleanElection) {
	why := uncleanBySetting
	if e.Demanded {
		why = uncleanByRequest
	}
	f.o.Logger.Error("Unclean election: committed records may be lost, from the first offset that the leader does not know to be committed",
		"partition", model.TopicPartition{Topic: e.Topic, Partition: e.Partition}, "leader", e.Leader, "epoch", e.LeaderEpoch,
		"in_sync_before", e.InSync, "lost_before", e.Lost, "from", e.From, "leader_log_end", e.LogEnd, "why", why)
	if f.o.Unclean != nil {
		f.o.Unclean()
	}
}

const (
	uncleanBySetting = "unclean.leader.election.enable"
	uncleanByRequest = "requested by an operator, or by a cluster that was started from copies"
)

// logFencedLeadersLocked logs the partitions whose leader was fenced without a controlled shutdown. Every node
// logs the fencing itself (eventLogger).
func (f *ActiveController) logFencedLeadersLocked(delta meta.Delta, old *meta.Image) {
	for _, node := range delta.Brokers {
		was, is := old.Brokers.ByID(node), f.mu.image.Brokers.ByID(node)
		if was == nil || is == nil || was.Fenced || !is.Fenced || was.Epoch != is.Epoch || was.Leaving {
			continue
		}
		var lost []model.TopicPartition
		for topic := range old.Topics.All() {
			for i := range topic.Partitions {
				if topic.Partitions[i].Leader == node {
					lost = append(lost, model.TopicPartition{Topic: topic.Name, Partition: model.Partition(i)})
				}
			}
		}
		logBatch(f.o.Logger, "Leader timeout", len(lost), func(i int) []any { return []any{"partition", lost[i], "leader", node} })
	}
}

// recordElectionsLocked logs new leaders, and reports how long their partitions had none.
func (f *ActiveController) recordElectionsLocked(delta meta.Delta, old *meta.Image, now time.Time) {
	var elected []leadership
	note := func(topic *meta.Topic, i model.Partition) {
		p, key := &topic.Partitions[i], partitionKey{topic.ID, i}
		since, was := f.mu.leaderless[key]
		switch {
		case p.Leader == model.NoNode && !was:
			f.mu.leaderless[key] = now
		case p.Leader == model.NoNode:
		default:
			delete(f.mu.leaderless, key)
			if !was && (old == nil || !changedLeader(old, key, p)) {
				return
			}
			if was && f.o.Elected != nil {
				f.o.Elected(now.Sub(since))
			}
			elected = append(elected, leadership{model.TopicPartition{Topic: topic.Name, Partition: i}, p.Leader, p.LeaderEpoch})
		}
	}
	for _, topic := range delta.Deleted {
		for i := range topic.Partitions {
			delete(f.mu.leaderless, partitionKey{topic.ID, model.Partition(i)})
		}
	}
	for _, topic := range delta.Created {
		for i := range topic.Partitions {
			if topic.Partitions[i].Leader == model.NoNode {
				note(topic, model.Partition(i))
			}
		}
	}
	for _, change := range delta.Changed {
		for _, i := range change.Partitions {
			note(change.Topic, i)
		}
	}
	logBatch(f.o.Logger, "Elected new leader", len(elected), func(i int) []any {
		return []any{"partition", elected[i].partition, "node", elected[i].leader, "epoch", elected[i].epoch}
	})
}

func changedLeader(old *meta.Image, key partitionKey, p *meta.Partition) bool {
	topic := old.Topics.ByID(key.topic)
	return topic != nil && int(key.partition) < len(topic.Partitions) && topic.Partitions[key.partition].LeaderEpoch != p.LeaderEpoch
}
