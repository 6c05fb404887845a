package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/nodeplan"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/model"
)

// The console keeps no job. A drain is a cordon, reassignments and perhaps a throttle, all of which are the cluster's
// metadata. So every node's console shows the same, whoever has begun it, and whatever has restarted since.

// cordonChange is the body of POST node/cordon.
type cordonChange struct {
	Node     *int32 `json:"node"`
	Cordoned bool   `json:"cordoned"`
}

// start is the body of POST moves/start.
type start struct {
	Node     *int32 `json:"node"`     // the node to drain; nil balances
	Throttle int64  `json:"throttle"` // bytes per second; 0 is no limit
	Digest   string `json:"digest"`   // of the plan that the user has seen
}

type moved struct {
	Partitions int `json:"partitions"`
}

// progress sums up the reassignments that are running.
type progress struct {
	// Bytes is what they copy in all, and Left an estimate of what remains.
	Bytes int64 `json:"bytes"`
	Left  int64 `json:"left_bytes"`
	// Unknown counts the partitions whose leader has not said, and which Bytes therefore lacks.
	Unknown int `json:"unknown"`
}

func (v *view) progress() (all progress) {
	logs := v.logs()
	for _, p := range v.partitions {
		copies := int64(len(slices.DeleteFunc(slices.Clone(p.Adding), func(id int32) bool { return slices.Contains(p.Removing, id) })))
		if copies == 0 {
			continue
		}
		log := logs[model.TopicPartition{Topic: p.Topic, Partition: model.Partition(p.Partition)}]
		if log.Bytes == nil {
			all.Unknown++
			continue
		}
		bytes, left := copies**log.Bytes, 1.0
		if share := copied(&p, &log); share != nil {
			left -= *share
		}
		all.Bytes, all.Left = all.Bytes+bytes, all.Left+int64(left*float64(bytes))
	}
	return all
}

// needAlter fails if the user may not reassign partitions. Asking first keeps a drain from ending after its cordon.
func needAlter(ctx context.Context, c endpoint.Call) error {
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeClusterAuthorizedOperations = true
	answer, err := ask.RequestWith(ctx, c.Cluster.Seed())
	if err == nil && answer.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0 {
		return explainDenial(kerr.ClusterAuthorizationFailed)
	}
	return err
}

// explainSettingsDenial is explainDenial for a change of settings: a cordon or a throttle.
func explainSettingsDenial(err error, what string) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		return endpoint.Forbidden("You need the permission ALTER_CONFIGS on %s. Ask an administrator for an ACL.", what)
	}
	return err
}

const throttleRights = "the cluster and on the topics to set or remove a throttle"

func setCordon(ctx context.Context, c endpoint.Call, asked cordonChange) (done struct{}, _ error) {
	if asked.Node == nil {
		return done, endpoint.Invalid("Name a node by its id.")
	}
	s, err := surveyForChange(ctx, c)
	if err != nil {
		return done, err
	}
	steps := nodeplan.New()
	fill := steps.Uncordon
	if asked.Cordoned {
		fill = steps.Cordon
	}
	if err := fill(s, *asked.Node); err != nil {
		return done, refused(err)
	}
	err = steps.CheckCordon(ctx, c.Cluster)
	if err == nil && len(steps.Steps) > 0 {
		err = steps.Steps[0].SetCordon(ctx, c.Cluster)
	}
	return done, explainSettingsDenial(err, "the cluster")
}

// startMoves plans again, as the command line does after its question, and hands the moves to the cluster.
func startMoves(ctx context.Context, c endpoint.Call, asked start) (*moved, error) {
	if asked.Throttle < 0 {
		return nil, endpoint.Invalid("The throttle is a positive number of bytes per second, or 0 for none.")
	}
	p, err := makePlan(ctx, c, asked.Node, asked.Throttle)
	if err != nil {
		return nil, err
	}
	if p.Digest != asked.Digest {
		return nil, refused(errors.New("the nodes or the partitions have changed meanwhile. Look at the plan again"))
	}
	if p.cordon != nil {
		if err := p.cordon.SetCordon(ctx, c.Cluster); err != nil {
			return nil, fmt.Errorf("cordon node %d: %w", p.cordon.Node, err)
		}
	}
	if p.proposal != nil {
		err = explainSettingsDenial(p.proposal.Start(ctx), throttleRights)
	}
	if err != nil && p.cordon != nil {
		return nil, fmt.Errorf("node %d is cordoned, but will not be fully drained: %w", p.cordon.Node, err)
	}
	return &moved{p.Partitions}, err
}

// cancelMoves cancels all reassignments. It leaves a throttle, which needs other rights, to endThrottle.
func cancelMoves(ctx context.Context, c endpoint.Call, _ struct{}) (*moved, error) {
	n, err := rebalance.Cancel(ctx, c.Cluster)
	return &moved{n}, explainDenial(err)
}

func endThrottle(ctx context.Context, c endpoint.Call, _ struct{}) (done struct{}, _ error) {
	return done, explainSettingsDenial(rebalance.EndThrottle(ctx, rebalance.Options{Cluster: c.Cluster, Out: io.Discard}), throttleRights)
}
