package topics

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// nameBytesMax is the longest name that Kafka allows.
const nameBytesMax = 249

type topic struct {
	Name       string           `json:"name"`
	ID         string           `json:"id"`
	Internal   bool             `json:"internal"`
	Tiered     bool             `json:"tiered,omitempty"`
	Partitions int              `json:"partitions"`
	Mirror     *nodeinfo.Mirror `json:"mirror,omitempty"`
	// Replicas is the lowest replica count of any partition, not counting replicas that a reassignment adds.
	Replicas int `json:"replicas"`
	// Health is nil without an active controller, because nobody records failures then.
	Health *health `json:"health"`
}

// health counts partitions.
type health struct {
	Offline     int `json:"offline"`
	UnderMinISR int `json:"under_min_isr"`
	OutOfSync   int `json:"out_of_sync"`
}

func list(ctx context.Context, c endpoint.Call) ([]topic, error) {
	report, err := askLayout(ctx, c, "")
	if err != nil {
		return nil, err
	}
	return topicsOf(report), nil
}

func describe(ctx context.Context, c endpoint.Call) (none topic, _ error) {
	report, err := find(ctx, c, c.Query.Get("topic"))
	if err != nil {
		return none, err
	}
	return topicsOf(report)[0], nil
}

// find returns a report with exactly one topic.
func find(ctx context.Context, c endpoint.Call, name string) (*nodeinfo.Report, error) {
	if name == "" {
		return nil, endpoint.Invalid("the topic's name is missing")
	}
	report, err := askLayout(ctx, c, name)
	if err == nil && len(report.Layout.Topics) != 1 {
		return nil, endpoint.NotFound("this topic does not exist, or you lack the permission DESCRIBE on it")
	}
	return report, err
}

// askLayout asks the console's node about one topic, or about all for "". Unlike Metadata, this works on a partitioned
// node, and distinguishes a reassignment from a lagging replica.
func askLayout(ctx context.Context, c endpoint.Call, name string) (*nodeinfo.Report, error) {
	if len(name) > nameBytesMax {
		return nil, endpoint.NotFound("this topic does not exist: a name has at most %d characters", nameBytesMax)
	}
	resp, err := nodeinfo.Request{Layout: true, Topic: name}.Send(ctx, c.Cluster.Seed())
	if err != nil {
		return nil, fmt.Errorf("ask node %d for the topics: %w", c.Node, err)
	}
	report := nodeinfo.ParseReport(resp)
	if report == nil || report.Layout == nil {
		return nil, endpoint.Unavailable("node %d has not described the topics", c.Node)
	}
	return report, nil
}

func topicsOf(report *nodeinfo.Report) []topic {
	var down []int32
	for _, n := range report.Layout.Nodes {
		if n.Fenced {
			down = append(down, n.ID)
		}
	}
	all := make([]topic, len(report.Layout.Topics))
	for i, t := range report.Layout.Topics {
		all[i] = topic{Name: t.Name, ID: t.ID, Internal: t.Internal, Tiered: t.Tiered, Mirror: t.Mirror, Partitions: len(t.Partitions)}
		for number, p := range t.Partitions {
			if replicas := len(p.Replicas) - len(p.Adding); number == 0 || replicas < all[i].Replicas {
				all[i].Replicas = replicas
			}
		}
		if report.Led {
			all[i].Health = healthOf(t, down)
		}
	}
	return all
}

func healthOf(t nodeinfo.Topic, down []int32) *health {
	h := new(health)
	for _, placed := range t.Partitions {
		p := survey.Partition{Leader: placed.Leader, Replicas: placed.Replicas, ISR: placed.ISR, Adding: placed.Adding, MinISR: t.MinISR}
		if p.Offline(down) {
			h.Offline++
		}
		if p.UnderMinISR(down) || placed.UnderMinISR && !p.Offline(down) { // MinISR is 0 without DESCRIBE_CONFIGS
			h.UnderMinISR++
		}
		if p.UnderReplicated(down) {
			h.OutOfSync++
		}
	}
	return h
}
