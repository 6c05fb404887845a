package topics

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/model"
)

// controllerTimeout is how long a preview waits for the active controller's node, which may hang.
const controllerTimeout = 2 * time.Second

// deletionPreview is what deleting a topic would do.
type deletionPreview struct {
	// Disabled is set if delete.topic.enable is known to be false.
	Disabled bool `json:"disabled"`
	// GraceMillis is how long the topic could be undeleted.
	GraceMillis *int64 `json:"grace_ms"`
	// Reason says why GraceMillis is 0 or unknown.
	Reason string `json:"reason"`
	// Tiered is set if records stay in the object store after the grace.
	Tiered bool `json:"tiered,omitempty"`
	// Erasure says when they leave it.
	Erasure string `json:"erasure,omitempty"`
}

type deletion struct {
	// SoftDeleted is set if the topic was then seen among the soft-deleted ones.
	SoftDeleted bool `json:"kept"`
}

type deletedTopic struct {
	target
	Partitions int    `json:"partitions"`
	Deleted    int64  `json:"deleted"`
	PurgeTime  int64  `json:"kept_until"`
	Obstacle   string `json:"obstacle"`
}

func previewDeletion(ctx context.Context, c endpoint.Call) (p deletionPreview, _ error) {
	report, err := find(ctx, c, c.Query.Get("topic"))
	if err != nil {
		return p, err
	}
	enabled := nodeSetting(ctx, c.Cluster.Seed(), c.Node, "delete.topic.enable")
	p.Disabled, p.Tiered = strings.EqualFold(enabled, "false"), report.Layout.Topics[0].Tiered
	asking, stop := context.WithTimeout(ctx, controllerTimeout)
	defer stop()
	p.Erasure = strings.Join(survey.AskErasure(asking, c.Cluster, c.Query.Get("topic")).Sentences("after delete.topic.grace.ms"), " ")
	if enabled == "" || report.Limited {
		p.Reason = "That depends on delete.topic.grace.ms. " +
			"To see it, you need the permissions DESCRIBE and DESCRIBE_CONFIGS on the cluster."
		return p, nil
	}
	// Nodes may have been started with different values, and the active controller's value applies.
	id, controller := c.Node, c.Cluster.Seed()
	if q := report.Layout.Quorum; q != nil && q.Leader != id {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, controllerTimeout)
		defer cancel()
		id, controller = q.Leader, c.Cluster.Broker(q.Leader)
	}
	p.GraceMillis = number(nodeSetting(ctx, controller, id, "delete.topic.grace.ms"))
	if p.GraceMillis == nil {
		p.Reason = "That depends on delete.topic.grace.ms of the controller, which does not answer."
	} else if *p.GraceMillis == 0 {
		p.Reason = "The setting delete.topic.grace.ms is 0."
	}
	return p, nil
}

// nodeSetting returns a broker setting of one node, or "" if the node does not report it.
func nodeSetting(ctx context.Context, node kmsg.Requestor, id int32, name string) string {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id)), ConfigNames: []string{name},
	}}
	resp, err := req.RequestWith(ctx, node)
	if err != nil || len(resp.Resources) == 0 {
		return ""
	}
	return valueOf(resp.Resources[0], name)
}

func remove(ctx context.Context, c endpoint.Call, asked target) (none deletion, _ error) {
	id, err := model.ParseUUID(asked.ID)
	if err != nil {
		return none, endpoint.Invalid("the topic's id is not valid")
	}
	if _, err := asked.check(ctx, c); err != nil {
		return none, err
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	resp, err := req.RequestWith(ctx, c.Cluster.Seed())
	if err != nil {
		return none, outcomeUnknown(err)
	}
	for _, answer := range resp.Topics {
		if err := topicError(answer.ErrorCode, answer.ErrorMessage, "DELETE"); err != nil {
			return none, err
		}
	}
	softDeleted, _ := listDeleted(ctx, c) // the deletion has succeeded, even if this fails
	return deletion{SoftDeleted: slices.ContainsFunc(softDeleted, func(t deletedTopic) bool { return t.target == asked })}, nil
}

// listDeleted lists the soft-deleted topics, the newest first.
func listDeleted(ctx context.Context, c endpoint.Call) ([]deletedTopic, error) {
	softDeleted, err := client.SoftDeletedTopics(ctx, c.Cluster.Seed())
	if err != nil {
		return nil, fmt.Errorf("ask for the deleted topics: %w", err)
	}
	all := []deletedTopic{}
	for _, t := range slices.Backward(softDeleted) {
		all = append(all, deletedTopic{
			Name: t.Name, ID: t.ID, Partitions: t.Partitions,
			Deleted: t.Deleted.UnixMilli(), PurgeTime: t.Until.UnixMilli(), Obstacle: t.Obstacle,
		})
	}
	return all, nil
}

func undelete(ctx context.Context, c endpoint.Call, asked target) (done struct{}, _ error) {
	if err := client.Undelete(ctx, c.Cluster.Seed(), asked.Name, asked.ID); err != nil {
		return done, explainDenial("CREATE as well as DELETE", err)
	}
	if report, err := find(ctx, c, asked.Name); err == nil { // the next page reads from the other nodes too
		c.Cluster.AwaitPartitions(ctx, map[string]int32{asked.Name: int32(len(report.Layout.Topics[0].Partitions))})
	}
	return done, nil
}
