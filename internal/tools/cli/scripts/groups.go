package scripts

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/groups"
)

const groupsFlags = connectionFlags + " list describe group=* all-groups offsets"

// groups is kafka-consumer-groups.
func (c *call) groups(ctx context.Context) error {
	action := c.oneOf("list", "describe")
	if action == "" {
		return unsupportedf("The actions are --list and --describe.")
	}
	if action == "describe" && c.oneOf("group", "all-groups") == "" {
		return kafkaErrorf("Option [describe] takes one of these options: [all-groups], [group]")
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	if action == "list" {
		ids, err := c.consumerGroups(ctx)
		for _, id := range ids {
			c.printf("%s", id)
		}
		return err
	}
	ids, err := slices.Compact(slices.Sorted(slices.Values(c.values["group"]))), error(nil)
	if c.has("all-groups") {
		ids, err = c.consumerGroups(ctx)
	}
	for ; err == nil && len(ids) > 0; ids = ids[1:] {
		err = c.describeGroup(ctx, ids[0])
	}
	return err
}

// consumerGroups returns the ids of the consumer groups, sorted. With an error it may return some.
func (c *call) consumerGroups(ctx context.Context) (ids []string, _ error) {
	all, err := c.cluster.ListGroupsByType(ctx, []string{"classic", "consumer"})
	for _, g := range all.Sorted() {
		if g.ProtocolType == "consumer" || g.ProtocolType == "" {
			ids = append(ids, g.Group)
		}
	}
	return ids, err
}

// describeGroup prints a group's offset, lag and member for each partition.
func (c *call) describeGroup(ctx context.Context, id string) error {
	admin := groups.Client{Cluster: c.cluster, Timeout: requestTimeout}
	g, err := admin.Find(ctx, id)
	if err != nil {
		return err
	}
	membership, err := admin.Describe(ctx, g)
	if err != nil {
		return fmt.Errorf("describe group %q: %w", id, err)
	}
	if len(membership.Members) == 0 {
		c.env.Notef("\nConsumer group '%s' has no active members.", id)
	}
	rows := [][]any{{"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID"}}
	for _, p := range g.Lag {
		var offset, end, lag any = "-", "-", "-"
		if !p.Uncommitted() {
			offset = p.Offset
		}
		if p.End != nil {
			end = *p.End
		}
		if p.End != nil && !p.Uncommitted() {
			lag = *p.End - p.Offset
		}
		owner := []any{"-", "-", "-"}
		for _, m := range membership.Members {
			if slices.Contains(m.Assigned[p.Topic], int32(p.Partition)) {
				owner = []any{m.Member, m.Host, m.ClientID}
			}
		}
		rows = append(rows, append([]any{id, p.Topic, p.Partition, offset, end, lag}, owner...))
	}
	if len(rows) > 1 {
		c.printf("")
		c.printColumns(rows, []int{15, 15, 10, 15, 15, 15, 15, 15, 0})
	}
	return nil
}

// printColumns prints a table whose columns have at least the given widths.
func (c *call) printColumns(rows [][]any, widths []int) {
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(fmt.Sprint(cell)))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&line, "%-*v ", widths[i], cell)
		}
		c.printf("%s", strings.TrimRight(line.String(), " "))
	}
}
