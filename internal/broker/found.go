package broker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/quorum"
)

const (
	// foundAgainAfter is between two tries to begin a cluster with others.
	foundAgainAfter = 100 * time.Millisecond
	// foundMax bounds a question to one of them.
	foundMax = time.Second
)

// beginning is what goes between nodes that begin a cluster by agreement: a question who
// the other is, or with an image what the cluster begins with. The answer is a
// membership.Founder.
type beginning struct {
	Voters []model.NodeID `json:"voters,omitempty"`
	Image  []byte         `json:"image,omitempty"`
}

// founding is what a node knows of those that it is to begin a cluster with. The zero
// value knows nothing; it may be used concurrently.
type founding struct {
	mu    sync.Mutex
	lacks membership.Lacks
}

func (f *founding) set(lacks membership.Lacks) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lacks = lacks
}

func (f *founding) get() membership.Lacks {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lacks
}

// founder is what this node says of itself to those that may begin a cluster with it.
func (b *clustered) founder() membership.Founder {
	voters := b.quorum.Members().Voters
	f := membership.Founder{New: len(voters) == 0, Registration: b.registration()}
	switch {
	case f.New && b.config.Cluster.Agreement:
		f.Voters = b.firstVoters()
	case !f.New && b.clusterID() == "":
		f.Bootstrapped, f.Voters = true, slices.Sorted(slices.Values(voters))
	}
	return f
}

// found begins a cluster by agreement (docs/adr/0022), until there is a leader or ctx ends. Every
// node of a cluster that has only begun helps to complete it: the node that began it may be gone.
func (b *clustered) found(ctx context.Context) {
	var answers map[model.NodeID]membership.Founder
	for {
		applied, voters := b.quorum.Applied(), b.quorum.Members().Voters
		switch {
		case len(voters) == 0 && b.config.Cluster.Agreement:
			answers = b.agree(ctx, answers)
		case len(voters) == 0, b.quorum.Leader() != model.NoNode, applied.Index != quorum.BeginningIndex || applied.ClusterID == "":
			return
		default:
			b.spread(ctx, beginning{Voters: slices.Sorted(slices.Values(voters)), Image: meta.EncodeSnapshot(applied)})
		}
		select {
		case <-time.After(foundAgainAfter):
		case <-ctx.Done():
			return
		}
	}
}

// agree asks the others who they are, and begins the cluster where it is for this node to.
// It returns the answers, for the next time.
func (b *clustered) agree(ctx context.Context, earlier map[model.NodeID]membership.Founder) map[model.NodeID]membership.Founder {
	own := b.founder()
	answers := b.tell(ctx, own.Voters, beginning{})
	image, lacks, err := membership.Found(own, earlier, answers, b.newClusterID())
	b.founding.set(lacks)
	if err == nil && image != nil && ctx.Err() == nil {
		b.logger.Info("All voters are there and new: a cluster begins", "cluster", image.ClusterID, "voters", own.Voters)
		err = b.quorum.Begin(ctx, own.Voters, image)
	}
	if err != nil && !errors.Is(err, quorum.ErrBegun) && ctx.Err() == nil {
		b.logger.Warn("The cluster does not begin", "error", err)
	}
	return answers
}

// spread tells the other voters what the cluster begins with, and has them elect a leader.
func (b *clustered) spread(ctx context.Context, begins beginning) {
	b.tell(ctx, begins.Voters, begins)
	if err := b.maybeCampaign(); err != nil {
		b.logger.Debug("no election was called", "error", err)
	}
}

// tell sends the same to all other voters, and returns what they have answered.
func (b *clustered) tell(ctx context.Context, voters []model.NodeID, what beginning) map[model.NodeID]membership.Founder {
	ctx, cancel := context.WithTimeout(ctx, foundMax)
	defer cancel()
	body, err := json.Marshal(what)
	if err != nil {
		panic("broker: BUG: a beginning cannot be encoded: " + err.Error())
	}
	var mu sync.Mutex
	answers := make(map[model.NodeID]membership.Founder)
	var asking sync.WaitGroup
	for _, node := range voters {
		if node == b.config.NodeID {
			continue
		}
		asking.Go(func() {
			answer, err := b.network.Request(ctx, node, membership.KindBeginning, body)
			var f membership.Founder
			if err == nil {
				err = json.Unmarshal(answer, &f)
			}
			if err != nil || f.Registration.Node != node {
				b.logger.Debug("a node has not said whether it begins a cluster", "asked", node, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[node] = f
		})
	}
	asking.Wait()
	return answers
}

// begun is the other side of tell.
func (b *clustered) begun(ctx context.Context, body []byte) ([]byte, error) {
	var told beginning
	if err := json.Unmarshal(body, &told); err != nil {
		return nil, fmt.Errorf("decode a beginning: %w", err)
	}
	if len(told.Image) > 0 {
		image, err := meta.DecodeSnapshot(told.Image)
		if err != nil {
			return nil, err
		}
		err = membership.Takes(b.founder(), told.Voters, image)
		if err == nil {
			b.logger.Info("Another voter has begun the cluster", "cluster", image.ClusterID, "voters", told.Voters)
			err = b.quorum.Begin(ctx, told.Voters, image)
		}
		if err != nil && !errors.Is(err, quorum.ErrBegun) {
			return nil, err
		}
	}
	return json.Marshal(b.founder())
}

// awaited says for whom a start waits; sent again and again.
func (b *clustered) awaited() {
	leader, voters := b.quorum.Leader(), b.quorum.Members().Voters
	c := b.config.Cluster
	switch {
	case len(voters) == 0 && c.Agreement:
		b.awaitedToBegin()
	case len(voters) == 0:
		b.logger.Info("Waiting to be let into the cluster of these nodes", "nodes", b.named(slices.Sorted(b.others())), "advice", b.adviceToJoin())
	case leader == model.NoNode:
		b.logger.Info("Waiting for other nodes: a majority of the voters is needed", "voters", voters, "silent", b.named(b.gone(voters)))
	default:
		b.logger.Info("Waiting for the registration to be taken", "controller", leader)
	}
}

func (b *clustered) adviceToJoin() string {
	if b.config.Alone != nil { // the file names one voter, which may take itself for a cluster of its own
		p := b.config.Cluster.Peers[0]
		return fmt.Sprintf("node %d lets others in where it is started with peers=%d@%s, and with bootstrap=true if it is new", p.Node, p.Node, p.Address)
	}
	if c := b.config.Cluster; c.PeersSetting != "peers" {
		return "where there is no cluster yet, it begins when all of these nodes are there"
	}
	return "where there is no cluster yet, start its first nodes with " + b.bootstrapOption()
}

func (b *clustered) awaitedToBegin() {
	lacks, first := b.founding.get(), b.firstVoters()[0]
	switch {
	case lacks.Begun != model.NoNode:
		b.logger.Info("Waiting to be let into the cluster", "of", b.named([]model.NodeID{lacks.Begun}))
	case lacks.Disagreeing != model.NoNode:
		b.logger.Warn("No cluster begins: another node was given other voters; correct controller.quorum.voters, which has to be the same for all",
			"node", lacks.Disagreeing, "its_voters", lacks.Given, "voters", b.firstVoters())
	case len(lacks.Silent) > 0:
		b.logger.Info("Waiting for nodes that have not answered: a new cluster begins when all of its voters are there", "nodes", b.named(lacks.Silent))
	default:
		b.logger.Info("Waiting for the first of the voters to begin the cluster", "node", b.named([]model.NodeID{first}))
	}
}

// gone are the others that nobody listens for.
func (b *clustered) gone(voters []model.NodeID) []model.NodeID {
	return slices.DeleteFunc(slices.Sorted(slices.Values(voters)), func(n model.NodeID) bool {
		return n == b.config.NodeID || !b.network.Refused(n)
	})
}

// named are nodes with where they are looked for.
func (b *clustered) named(nodes []model.NodeID) []string {
	all := make([]string, 0, len(nodes))
	for _, node := range nodes {
		at := "?"
		if known := b.addresses(node); len(known) > 0 {
			at = known[0]
		}
		all = append(all, fmt.Sprintf("%d@%s", node, at))
	}
	return all
}
