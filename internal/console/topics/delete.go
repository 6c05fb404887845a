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
	"github.com/chronik/chronik/internal/client/survey"
	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/release"
)

const (
	// keptSince is the metadata.version from which deleted topics are kept.
	keptSince = 31
	// patience is how long a preview waits for the controller's node, which may hang.
	patience = 2 * time.Second
)

// deletionPreview is what deleting a topic would do.
type deletionPreview struct {
	// Disabled is set if delete.topic.enable is known to be false.
	Disabled bool `json:"disabled"`
	// GraceMillis is how long the topic would be kept.
	GraceMillis *int64 `json:"grace_ms"`
	// Reason says why GraceMillis is 0 or unknown.
	Reason string `json:"reason"`
}

type deletion struct {
	// Kept is set if the topic was seen among those that can be brought back.
	Kept bool `json:"kept"`
}

type deletedTopic struct {
	target
	Partitions int    `json:"partitions"`
	Deleted    int64  `json:"deleted"`
	KeptUntil  int64  `json:"kept_until"`
	Obstacle   string `json:"obstacle"`
}

func previewDeletion(ctx context.Context, c endpoint.Call) (p deletionPreview, _ error) {
	report, err := find(ctx, c, c.Query.Get("topic"))
	if err != nil {
		return p, err
	}
	keeps, err := keepsTopics(ctx, c.Cluster.Seed())
	if err != nil {
		return p, err
	}
	enabled := nodeSetting(ctx, c.Cluster.Seed(), c.Node, "delete.topic.enable")
	p.Disabled = strings.EqualFold(enabled, "false")
	switch {
	case !keeps:
		p.GraceMillis, p.Reason = new(int64), fmt.Sprintf("Deleted topics are kept only from metadata.version %d on.", keptSince)
		return p, nil
	case enabled == "" || report.Limited:
		p.Reason = "That depends on delete.topic.grace.ms. To see it, you need the rights DESCRIBE and DESCRIBE_CONFIGS on the cluster."
		return p, nil
	}
	// Nodes may have been started with different values, and the controller's counts.
	id, controller := c.Node, c.Cluster.Seed()
	if q := report.Layout.Quorum; q != nil && q.Leader != id {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
		id, controller = q.Leader, c.Cluster.Broker(q.Leader)
	}
	if p.GraceMillis = number(nodeSetting(ctx, controller, id, "delete.topic.grace.ms")); p.GraceMillis == nil {
		p.Reason = "That depends on delete.topic.grace.ms of the controller, which does not answer."
	} else if *p.GraceMillis == 0 {
		p.Reason = "The setting delete.topic.grace.ms is 0."
	}
	return p, nil
}

func keepsTopics(ctx context.Context, node kmsg.Requestor) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik", release.Version
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return false, fmt.Errorf("ask for %s: %w", survey.MetadataVersion, err)
	}
	return slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == survey.MetadataVersion && f.MaxVersionLevel >= keptSince
	}), nil
}

// nodeSetting is "" if the node does not tell it.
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
	if err := asked.check(ctx, c); err != nil {
		return none, err
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	resp, err := req.RequestWith(ctx, c.Cluster.Seed())
	if err != nil {
		return none, unanswered(err)
	}
	for _, answer := range resp.Topics {
		if err := refusal(answer.ErrorCode, answer.ErrorMessage, "DELETE"); err != nil {
			return none, err
		}
	}
	kept, _ := listDeleted(ctx, c) // the deletion has succeeded, even if this fails
	return deletion{Kept: slices.ContainsFunc(kept, func(t deletedTopic) bool { return t.target == asked })}, nil
}

// listDeleted lists the newest first.
func listDeleted(ctx context.Context, c endpoint.Call) ([]deletedTopic, error) {
	kept, err := client.KeptTopics(ctx, c.Cluster.Seed())
	if err != nil {
		return nil, fmt.Errorf("ask for the deleted topics: %w", err)
	}
	all := []deletedTopic{}
	for _, t := range slices.Backward(kept) {
		all = append(all, deletedTopic{
			target: target{Name: t.Name, ID: t.ID}, Partitions: t.Partitions,
			Deleted: t.Deleted.UnixMilli(), KeptUntil: t.Until.UnixMilli(), Obstacle: t.Obstacle,
		})
	}
	return all, nil
}

func undelete(ctx context.Context, c endpoint.Call, asked target) (done struct{}, _ error) {
	if err := client.Undelete(ctx, c.Cluster.Seed(), asked.Name, asked.ID); err != nil {
		return done, naming("CREATE as well as DELETE", err)
	}
	if report, err := find(ctx, c, asked.Name); err == nil { // the next page reads from the other nodes too
		c.Cluster.AwaitPartitions(ctx, map[string]int32{asked.Name: int32(len(report.Layout.Topics[0].Partitions))})
	}
	return done, nil
}
