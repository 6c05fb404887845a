package topics

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/trim"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// trimStepTimeout is how long a preview waits for a coordinator, or for what the nodes know of the object store.
	trimStepTimeout = 4 * time.Second
	// namedGroupsMax is how many groups the preview names for each partition. It counts the others.
	namedGroupsMax = 3
)

// trimPreview is what deleting records would do.
type trimPreview struct {
	Offsets    int64              `json:"offsets"`
	Withheld   int64              `json:"withheld"`
	Partitions []trimmedPartition `json:"partitions"`
	Groups     []trim.Group       `json:"groups"`
	// GroupsProblem says why groups may be missing.
	GroupsProblem string `json:"groups_problem"`
	Compacted     bool   `json:"compacted"`
	// Denied is set if the user may not carry out the plan.
	Denied bool `json:"denied"`
	// Erasure says when the records leave the object store.
	Erasure string `json:"erasure"`
}

type trimmedPartition struct {
	trim.Partition
	UnreadBy   []string `json:"unread_by,omitempty"`
	MoreGroups int      `json:"more_groups,omitempty"`
}

// trimming is the body of POST topic/trim. Starts has the new log start offsets of a preview, by partition.
type trimming struct {
	target
	Starts map[int32]int64 `json:"starts"`
}

// previewTrim takes the query parameters topic, id, partitions and before. The last is a position, as on the command line.
func previewTrim(ctx context.Context, c endpoint.Call) (*trimPreview, error) {
	asked := target{Name: c.Query.Get("topic"), ID: c.Query.Get("id")}
	before, err := position.ParsePast(c.Query.Get("before"), time.Now())
	if err != nil {
		return nil, endpoint.Invalid("%w", err)
	}
	topic, err := asked.check(ctx, c)
	if err != nil {
		return nil, err
	}
	partitions, err := parsePartitions(c.Query.Get("partitions"), len(topic.Partitions))
	if err != nil {
		return nil, err
	}
	if err := checkLeaders(topic, partitions); err != nil {
		return nil, err
	}
	plan, err := trim.NewPlan(ctx, c.Cluster, asked.Name, partitions, before)
	if err != nil {
		return nil, explainTrim(err)
	}
	p := &trimPreview{Offsets: plan.Offsets, Withheld: plan.Withheld, Compacted: plan.Compacted, Denied: plan.Denied}
	if plan.Offsets > 0 {
		p.GroupsProblem = endpoint.Explain(plan.AddGroups(ctx, groups.Client{
			Cluster: c.Cluster, Timeout: trimStepTimeout, Home: c.Cluster.Broker(c.Node),
		}))
		p.Erasure = trimErasure(ctx, c.Cluster, plan)
	}
	p.Groups = plan.Groups
	for _, t := range plan.Partitions {
		named := min(len(t.UnreadBy), namedGroupsMax)
		p.Partitions = append(p.Partitions, trimmedPartition{t, t.UnreadBy[:named], len(t.UnreadBy) - named})
	}
	return p, nil
}

func trimErasure(ctx context.Context, c *client.Cluster, plan *trim.Plan) string {
	ctx, cancel := context.WithTimeout(ctx, trimStepTimeout)
	defer cancel()
	erasure := survey.AskErasure(ctx, c, plan.Topic)
	sentences := erasure.Sentences("of the deletion")
	if len(erasure.Tiered) > 0 && slices.ContainsFunc(plan.Partitions, trim.Partition.SplitsLog) {
		sentences = append(sentences, trim.SharedBatches+".")
	}
	return strings.Join(sentences, " ")
}

// parsePartitions reads numbers and ranges, such as "0-3, 7". An empty text gives nil, which stands for all.
func parsePartitions(text string, count int) ([]int32, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	const rangesMax = 1000
	ranges, chosen := strings.Split(text, ","), map[int32]bool{}
	for _, one := range ranges {
		first, last, isRange := strings.Cut(one, "-")
		if !isRange {
			last = first
		}
		from, fromErr := strconv.Atoi(strings.TrimSpace(first))
		to, toErr := strconv.Atoi(strings.TrimSpace(last))
		switch {
		case fromErr != nil || toErr != nil || from > to || len(ranges) > rangesMax:
			return nil, endpoint.Invalid("Write the partitions as up to %d numbers and ranges, such as 0-3, 7.", rangesMax)
		case to >= count:
			return nil, endpoint.Invalid("The topic has no partition %d. It has 0 to %d.", to, count-1)
		}
		for p := from; p <= to; p++ {
			chosen[int32(p)] = true
		}
	}
	return slices.Sorted(maps.Keys(chosen)), nil
}

// checkLeaders fails at once if a chosen partition has no leader. Planning would first wait for an election. chosen is sorted.
func checkLeaders(t nodeinfo.Topic, chosen []int32) error {
	var offline []int
	for number, p := range t.Partitions {
		if _, found := slices.BinarySearch(chosen, int32(number)); p.Leader < 0 && (found || chosen == nil) {
			offline = append(offline, number)
		}
	}
	if len(offline) == 0 {
		return nil
	}
	return endpoint.Conflict("Records cannot be deleted from a partition without a leader: %s. Choose the other partitions, or "+
		"see the cluster's health.", survey.Some(offline))
}

// explainTrim gives a refusal its HTTP status and its remedy.
func explainTrim(err error) error {
	switch {
	case errors.Is(err, trim.ErrWhichPartition):
		return endpoint.Invalid("%w. Name the partitions that this offset is meant for", err)
	case errors.Is(err, trim.ErrBeyondEnd), errors.Is(err, trim.ErrInternal):
		return endpoint.Invalid("%w", err)
	case errors.Is(err, trim.ErrCleanupPolicy):
		return endpoint.Conflict("%w. In the topic's settings, first set retention.ms and retention.bytes to -1, so that retention "+
			"deletes nothing. Then set cleanup.policy to compact,delete", err)
	case errors.Is(err, trim.ErrMirrored), errors.Is(err, trim.ErrReplaced):
		return endpoint.Conflict("%w", err)
	}
	return explainDenial("DELETE", err)
}

func applyTrim(ctx context.Context, c endpoint.Call, asked trimming) (done struct{}, _ error) {
	id, err := model.ParseUUID(asked.ID)
	if err != nil {
		return done, endpoint.Invalid("the topic's id is not valid")
	}
	topic, err := asked.check(ctx, c)
	if err != nil {
		return done, err
	}
	if len(asked.Starts) == 0 {
		return done, endpoint.Invalid("the request names no partition")
	}
	for partition, start := range asked.Starts {
		// To a node, -1 means all records that there are by then.
		if start <= 0 || partition < 0 || int(partition) >= len(topic.Partitions) {
			return done, endpoint.Invalid("partition %d cannot start at offset %d. Ask for a new preview", partition, start)
		}
	}
	if err := checkLeaders(topic, slices.Sorted(maps.Keys(asked.Starts))); err != nil {
		return done, err
	}
	if err := trim.Delete(ctx, c.Cluster, asked.Name, kadm.TopicID(id), asked.Starts); err != nil {
		return done, explainTrim(err)
	}
	return done, nil
}
