package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/elections"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// electionsMax bounds the partitions of one request, each of which is without a leader for a moment.
const electionsMax = 1000

type place struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p place) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// reassignment is the body of POST partition/move.
type reassignment struct {
	place
	From   []int32 `json:"from"` // the replicas that the user has seen
	To     []int32 `json:"to"`
	Cancel bool    `json:"cancel"` // the reassignment in progress, in place of To
}

// election is the body of POST partitions/elect.
type election struct {
	Partitions []place `json:"partitions"`
	Unclean    bool    `json:"unclean"`
}

// reassign starts or cancels the reassignment of a partition. The cluster then carries it out.
func reassign(ctx context.Context, c endpoint.Call, asked reassignment) (done struct{}, _ error) {
	if asked.Topic == "" || len(asked.Topic) > topicBytesMax || asked.Cancel != (asked.To == nil) {
		return done, endpoint.Invalid("Name a partition, and either its new replicas or that its reassignment is cancelled.")
	}
	v, err := fetchView(ctx, c, nodeinfo.Request{Topic: asked.Topic})
	if err != nil {
		return done, err
	}
	at := slices.IndexFunc(v.partitions, func(p partition) bool { return p.Partition == asked.Partition })
	if at < 0 {
		return done, endpoint.NotFound("There is no partition %s, or you lack DESCRIBE on its topic.", asked.place)
	}
	if !slices.Equal(v.partitions[at].Replicas, asked.From) {
		return done, endpoint.Conflict("Nothing was changed: the replicas of %s have changed meanwhile. Look at them again.", asked.place)
	}
	answers, err := c.Cluster.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{asked.Topic: {asked.Partition: asked.To}})
	if a := answers[asked.Topic][asked.Partition]; err == nil {
		err = client.Explain(a.Err, a.ErrMessage)
	}
	return done, explainDenial(err)
}

// elect runs preferred or unclean leader elections, and fails if any of them does.
func elect(ctx context.Context, c endpoint.Call, asked election) (done struct{}, err error) {
	if n := len(asked.Partitions); n == 0 || n > electionsMax { // to a broker, none means all
		return done, endpoint.Invalid("Name 1 to %d partitions. For more, use chronik cluster elect.", electionsMax)
	}
	names := make([]model.TopicPartition, len(asked.Partitions))
	for i, p := range asked.Partitions {
		names[i] = model.TopicPartition{Topic: p.Topic, Partition: model.Partition(p.Partition)}
	}
	var results []elections.Result
	if asked.Unclean {
		results, err = elections.Unclean(ctx, c.Cluster, names, surveyTimeout)
	} else {
		results, err = elections.Prefer(ctx, c.Cluster, names)
	}
	if failed := slices.DeleteFunc(results, func(r elections.Result) bool { return r.Err == nil }); len(failed) > 0 {
		err = fmt.Errorf("%d of %d elections have failed. %s: %w", len(failed), len(names), failed[0].Name, failed[0].Err)
	}
	return done, explainDenial(err)
}

func explainDenial(err error) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return endpoint.Forbidden("You need the permission ALTER on the cluster. Ask an administrator for an ACL.")
	}
	return err
}
