package configs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// effect is what a change would do.
type effect struct {
	Steps []step `json:"steps"`
	configs.Effect
}

// step is the effective value on some nodes, before and after the change.
type step struct {
	Nodes  []int32       `json:"nodes"`
	Before configs.Layer `json:"before"`
	After  configs.Layer `json:"after"`
}

// preview validates a change, and describes its effect.
func preview(ctx context.Context, c endpoint.Call) (*effect, error) {
	ch := change{owner: ownerOf(c), Setting: c.Query.Get("setting")}
	d := ch.definition(ch.Setting)
	if c.Query.Get("reset") != "true" {
		ch.Value = new(d.Normalize(c.Query.Get("value")))
	}
	if err := ch.send(ctx, c, true); err != nil {
		return nil, err
	}
	all, silent, err := ch.describe(ctx, c, ch.Setting)
	if err != nil {
		return nil, ch.explainDenial(err, "DESCRIBE_CONFIGS")
	}
	if len(all) == 0 {
		return nil, endpoint.NotFound("No node that answers has the setting %s.", ch.Setting)
	}
	e := &effect{Steps: []step{}, Warnings: []string{}}
	e.Note(ch.scopeNote(d))
	if ch.Kind == configs.Node && d.Name == uncleanSetting {
		e.Warn("A value for one node applies only while that node is the active controller. Set it for the cluster or for a topic.")
		e.CheckSetting(d.Name, all[0].Value, ch.Value)
		return e, nil
	}
	for _, node := range silent {
		e.Note(fmt.Sprintf("Node %d did not answer, so the effect there is unknown. It gets the change when it is back.", node))
	}
	for _, s := range all {
		layers := slices.DeleteFunc(layersOf(s, d), func(l configs.Layer) bool {
			return l.Name == uncleanSetting && l.Origin == configs.Node
		})
		next := step{s.Nodes, layers[0], ch.after(layers)}
		e.Steps = append(e.Steps, next)
		if ch.Kind == configs.Cluster && next.After.Origin == configs.Node {
			e.Note("A node with a value of its own keeps it. Reset that in the node's settings.")
		}
		e.CheckSetting(d.Name, next.Before.Value, next.After.Value)
	}
	if ch.Kind == configs.Topic && ch.Value != nil {
		own := schemaclient.Over(c.Cluster.Broker(c.Node)) // the brokers use no external registry
		e.Warnings = append(e.Warnings, schemaclient.Unchecked(ctx, own, ch.Name, map[string]string{d.Name: *ch.Value})...)
	}
	if d.Name == settings.DeadLetterTopic || d.Name == settings.DeadLetterCopy {
		asked := groups.Client{Cluster: c.Cluster, Timeout: nodeTimeout, Home: c.Cluster.Broker(c.Node)}
		e.Warnings = append(e.Warnings, asked.DeadLetterWarnings(ctx, ch.Name, map[string]string{d.Name: *cmp.Or(ch.Value, new(""))})...)
	}
	if h := inheritor(d); h != nil {
		d = h
	}
	if d.Scope != settings.TopicScope {
		return e, nil
	}
	return e, ch.checkTopics(ctx, c, d.Name, e)
}

// after returns the layer that is effective once the change is made.
func (ch change) after(layers []configs.Layer) configs.Layer {
	switch first := layers[0]; {
	case ch.Kind == configs.Cluster && first.Origin == configs.Node:
		return first
	case ch.Value != nil:
		return configs.Layer{Name: ch.Setting, Value: ch.Value, Origin: ch.Kind}
	case first.Origin == ch.Kind && first.Name == ch.Setting:
		return layers[1]
	default:
		return first
	}
}

// scopeNote returns a sentence that says what the change applies to, and when.
func (ch change) scopeNote(d *settings.Definition) string {
	switch {
	case ignored(d):
		return "The value is stored, and has no effect."
	case ch.Kind == configs.Topic:
		return "The change applies to all partitions of this topic at once. Nothing restarts."
	case ch.Kind == configs.Node:
		return fmt.Sprintf("The change applies to node %s at once, and stays after a restart.", ch.Name)
	case ch.Kind == configs.Cluster:
		return "The change applies to the whole cluster at once, and stays after a restart."
	case strings.HasPrefix(d.Name, "consumer."):
		return "The change applies to this group if its members have group.protocol=consumer. Classic members bring their own values. " +
			"Nothing restarts."
	case strings.HasPrefix(d.Name, "streams."):
		return "The change applies to this group if it is a Streams group. Nothing restarts."
	default:
		return "The change applies to this group if it is a share group. Nothing restarts."
	}
}
