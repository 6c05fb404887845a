package topic

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/tools/cli"
)

// trimPlan is what "chronik topic trim" deletes. It counts offsets, of which markers and compacted ones have no record.
type trimPlan struct {
	Topic      string          `json:"topic"`
	Offsets    int64           `json:"offsets"`
	Withheld   int64           `json:"withheld"` // offsets that were asked for, and stay because of open transactions
	Partitions []partitionTrim `json:"partitions"`
	Groups     []unreadByGroup `json:"groups"`
}

// partitionTrim moves a partition's log start offset.
type partitionTrim struct {
	Partition int32 `json:"partition"`
	From      int64 `json:"from"`
	To        int64 `json:"to"`
	End       int64 `json:"end"`
}

// unreadByGroup counts the offsets to delete that a group has not committed.
type unreadByGroup struct {
	Group  string `json:"group"`
	Unread int64  `json:"unread"`
}

func planTrim(ctx context.Context, c *client.Cluster, topic string, partitions []int32, before position.Position) (trimPlan, error) {
	plan := trimPlan{Topic: topic, Groups: []unreadByGroup{}}
	// The ends come first. A time after all records resolves to a later end, below which newer records may have arrived.
	ends, err := position.End().ResolveIn(ctx, c.Client, partitions, topic)
	if err != nil {
		return plan, err
	}
	ranges, withheld, err := scan.Selection{Topics: []string{topic}, Partitions: partitions, To: &before}.Ranges(ctx, c.Client)
	if err != nil {
		return plan, err
	}
	plan.Withheld = withheld
	for _, r := range ranges {
		end := max(r.From, ends[topic][r.Partition].At)
		if offset, absolute := before.Offset(); absolute && offset > end {
			return plan, fmt.Errorf("partition %d of topic %s ends at offset %d; write a time as @TIME, or delete everything with --all",
				r.Partition, topic, end)
		}
		t := partitionTrim{r.Partition, r.From, min(r.To, end), end}
		plan.Partitions = append(plan.Partitions, t)
		plan.Offsets += t.To - t.From
	}
	return plan, nil
}

// addGroups adds the groups that would lose records. After an error it has those of the nodes that answered.
func (p *trimPlan) addGroups(ctx context.Context, env *cli.Env, c *client.Cluster) error {
	defer env.Progress("looking for groups", 0).Done()
	all := groups.Client{Cluster: c, Timeout: env.Timeout()}
	nodes, err := all.Nodes(ctx)
	if err != nil {
		return err
	}
	trims := map[int32]partitionTrim{}
	for _, t := range p.Partitions {
		trims[t.Partition] = t
	}
	groups, failures := all.List(ctx, nodes, groups.ListOptions{Lag: true, Topic: p.Topic})
	for _, g := range groups {
		var unread int64
		for _, at := range g.Lag {
			t := trims[int32(at.Partition)]
			unread += max(0, t.To-max(t.From, int64(at.Offset)))
		}
		if unread > 0 {
			p.Groups = append(p.Groups, unreadByGroup{g.Group, unread})
		}
	}
	return errors.Join(failures...)
}

func (p trimPlan) page(page *cli.Page) {
	rows := page.Table("partition", "start", "new start", "end", "to delete")
	for _, t := range p.Partitions {
		rows.Row(t.Partition, t.From, t.To, t.End, t.To-t.From)
	}
	if len(p.Groups) > 0 {
		rows = page.Table("group", "loses unread")
		for _, g := range p.Groups {
			rows.Row(g.Group, g.Unread)
		}
	}
}
