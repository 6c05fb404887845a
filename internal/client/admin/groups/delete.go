package groups

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Deletion is the deletion of one group, or of some of its offsets.
type Deletion struct {
	Group   string `json:"group"`
	Whole   bool   `json:"whole_group"`
	Offsets int    `json:"offsets"`
	Error   string `json:"error"`

	isShare    bool
	partitions kadm.TopicsSet
}

// DeletionOf plans to delete the chosen offsets or, if none are chosen, the group.
func DeletionOf(g *Summary, chosen Selection) (Deletion, error) {
	d := Deletion{Group: g.Group, Whole: len(chosen) == 0, isShare: g.Type == Share}
	for _, p := range g.Lag.Committed() {
		if d.Whole || chosen.has(p.Topic, p.Partition) {
			d.partitions.Add(p.Topic, int32(p.Partition))
			d.Offsets++
		}
	}
	for _, topic := range chosen.Topics() {
		if d.isShare && chosen[topic] != nil {
			return d, refusef("share group %q can forget only whole topics; leave the partitions out", g.Group)
		}
		if d.partitions[topic] == nil {
			return d, refusef("group %q has no such offsets of topic %q", g.Group, topic)
		}
	}
	if d.Whole || d.isShare {
		return d, g.CheckEmpty()
	}
	return d, nil
}

// Delete executes a deletion.
func (c Client) Delete(ctx context.Context, d *Deletion) error {
	return c.retry(ctx, func(ctx context.Context) error { return c.deleteOne(ctx, d) })
}

func (c Client) deleteOne(ctx context.Context, d *Deletion) error {
	switch {
	case d.Whole:
		deleted, err := c.Cluster.DeleteGroup(ctx, d.Group)
		return cmp.Or(err, deleted.Err)
	case d.isShare:
		return c.deleteStarts(ctx, d.Group, d.partitions.Topics())
	}
	return c.deleteCommitted(ctx, d.Group, d.partitions)
}
