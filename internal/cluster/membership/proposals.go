package membership

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// proposalTimeout bounds the wait for one AlterISR command. Leaders propose again what is undecided by then.
const proposalTimeout = 2 * time.Second

// Fencing a broker causes elections, which clients wait for, and three times as many ISR changes, which commits seldom need. Both
// take turns in the metadata log. So after a fencing that leaves many partitions without a leader, ISR changes wait for
// delayPerElection each, and at most for proposalDelayMax. An urgent change ends the wait.
const (
	delayingElectionsMin = 32
	delayPerElection     = 2 * time.Millisecond
	proposalDelayMax     = time.Second
)

// isrProposals batches ISR changes: those that arrive while a command is in flight form the next command.
type isrProposals struct {
	wake chan struct{} // capacity 1
	mu   struct {
		sync.Mutex
		changes   map[partitionKey]controller.ISRChange // the newest of each partition
		urgent    bool                                  // one of them is
		notBefore time.Time
	}
}

// delayFor makes proposals wait for so many new elections.
func (p *isrProposals) delayFor(elections int) {
	if elections < delayingElectionsMin {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delay := max(time.Until(p.mu.notBefore), 0) + time.Duration(elections)*delayPerElection
	p.mu.notBefore = time.Now().Add(min(delay, proposalDelayMax))
}

// delay returns how much longer proposals wait.
func (p *isrProposals) delay() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.urgent {
		return 0
	}
	return time.Until(p.mu.notBefore)
}

func (p *isrProposals) add(c controller.ISRChange, urgent bool) {
	p.mu.Lock()
	p.mu.changes[partitionKey{c.Topic, c.Partition}] = c
	p.mu.urgent = p.mu.urgent || urgent
	p.mu.Unlock()
	signal(p.wake)
}

// electionsAfterFencing returns how many partitions a change has left without a leader, if it has fenced a broker.
func electionsAfterFencing(delta meta.Delta, image *meta.Image) (elections int) {
	if !slices.ContainsFunc(delta.Brokers, func(n model.NodeID) bool { b := image.Brokers.ByID(n); return b != nil && b.Fenced }) {
		return 0
	}
	for _, change := range delta.Changed {
		for _, i := range change.Partitions {
			if change.Topic.Partitions[i].Leader == model.NoNode {
				elections++
			}
		}
	}
	return elections
}

func (p *isrProposals) run(ctx context.Context, submit func(context.Context, []controller.ISRChange)) {
	for {
		select {
		case <-p.wake:
		case <-ctx.Done():
			return
		}
		for latest := time.Now().Add(proposalDelayMax); p.delay() > 0 && time.Now().Before(latest); {
			select {
			case <-time.After(min(p.delay(), time.Until(latest))):
			case <-p.wake:
			case <-ctx.Done():
				return
			}
		}
		p.mu.Lock()
		changes := slices.Collect(maps.Values(p.mu.changes))
		clear(p.mu.changes)
		p.mu.urgent = false
		p.mu.Unlock()
		if len(changes) > 0 {
			submit(ctx, changes)
		}
	}
}

// Applying is called with each change of the metadata before the partitions apply it, and so before they propose ISR changes for it.
func (m *Member) Applying(delta meta.Delta, image *meta.Image) {
	m.proposals.delayFor(electionsAfterFencing(delta, image))
}

// Propose implements partition.Controller.
func (m *Member) Propose(topic model.TopicID, number model.Partition, change replica.Change) {
	c := controller.ISRChange{
		Topic: topic, Partition: number, LeaderEpoch: change.LeaderEpoch, PartitionEpoch: change.PartitionEpoch, Lost: change.Lost,
	}
	for _, member := range change.ISR {
		c.ISR = append(c.ISR, controller.ISRMember{Node: member.Node, BrokerEpoch: member.BrokerEpoch})
	}
	m.proposals.add(c, change.Urgent)
}

func (m *Member) submitProposals(ctx context.Context, changes []controller.ISRChange) {
	ctx, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	m.mu.Lock()
	command := controller.AlterISR{Node: m.o.Node, BrokerEpoch: m.mu.epoch, Changes: changes}
	m.mu.Unlock()
	if _, err := m.o.Router.Submit(ctx, command); err != nil {
		m.o.Logger.Debug("an ISR change has failed; the leader proposes it again", "error", err)
	}
}
