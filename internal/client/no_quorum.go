package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

const (
	// electionTime is how long a quorum may be without a leader before it counts as lost. An election takes far less.
	electionTime = time.Second
	electionPoll = 50 * time.Millisecond
)

// NoQuorumError says that a chronik node runs, but is not in contact with a majority of the voters. Such a node may close
// the connection instead of answering Metadata, which would otherwise look like a wrong address.
type NoQuorumError struct {
	Node   int32
	Voters []int32 // nil if the client may not describe the cluster
}

func (e *NoQuorumError) Error() string {
	var voters string
	if len(e.Voters) > 0 {
		voters = " (" + strings.ReplaceAll(strings.Trim(fmt.Sprint(e.Voters), "[]"), " ", ", ") + ")"
	}
	return fmt.Sprintf("the metadata quorum is lost: node %d runs, but reaches no majority of the voters%s; "+
		"start the nodes that are down, or repair the network between them", e.Node, voters)
}

// LostQuorum asks a node whether it has lost the quorum, and waits out an election. It returns nil if the node has not,
// does not answer, or is not chronik. It needs no ACL.
func LostQuorum(ctx context.Context, node kmsg.Requestor) *NoQuorumError {
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	for began := time.Now(); ; <-time.After(electionPoll) {
		report := nodeinfo.Request{}.Report(ctx, node)
		if report == nil || report.Led && !refusesMetadata(ctx, node) {
			return nil
		}
		if time.Since(began) < electionTime {
			continue
		}
		lost := &NoQuorumError{Node: report.Node}
		if report.Limited {
			return lost
		}
		if q, err := QuorumAt(ctx, node); err == nil {
			for _, v := range q.CurrentVoters {
				lost.Voters = append(lost.Voters, v.ReplicaID)
			}
			slices.Sort(lost.Voters)
		}
		return lost
	}
}

// refusesMetadata reports whether a node closes the connection at a Metadata request. That is how a lost quorum shows on a
// node of 0.7 that is no voter, since it keeps naming the last leader.
func refusesMetadata(ctx context.Context, node kmsg.Requestor) bool {
	_, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, node)
	return closedByPeer(err)
}

// lostQuorum asks all servers concurrently, after none has answered Metadata.
func (o Options) lostQuorum(ctx context.Context) (first *NoQuorumError) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	var found sync.Once
	for _, server := range o.Servers {
		one := o
		one.Servers = []string{server}
		asking.Go(func() {
			c, err := New(one)
			if err != nil {
				return
			}
			defer c.Close()
			if lost := LostQuorum(ctx, c.Seed()); lost != nil {
				found.Do(func() { first = lost })
				cancel()
			}
		})
	}
	asking.Wait()
	return first
}
