package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// Settings are a group's settings, sorted by name. One on which nodes differ has several rows.
type Settings []configs.Setting

// Settings asks the nodes for the settings of a group, which need not exist. A node that is down is left out.
func (c Client) Settings(ctx context.Context, id string) (Settings, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil || len(nodes) == 0 {
		return nil, cmp.Or[error](err, kerr.BrokerNotAvailable)
	}
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id}
	all, _, err := configs.AskAll(ctx, c.Cluster, nodes[0], r)
	// The settings that Kafka lacks are described only if they are set or asked for.
	for _, d := range settings.Group() {
		if d.Own && len(Settings(all).Named(d.Name)) == 0 {
			r.ConfigNames = append(r.ConfigNames, d.Name)
		}
	}
	if err == nil && len(r.ConfigNames) > 0 {
		var own []configs.Setting
		own, _, err = configs.AskAll(ctx, c.Cluster, nodes[0], r)
		all = configs.Merge(all, own)
	}
	if err != nil {
		return nil, fmt.Errorf("describe the settings of group %q: %w", id, err)
	}
	return all, nil
}

// AlterSettings changes a group's settings atomically. A nil value unsets one.
func (c Client) AlterSettings(ctx context.Context, id string, values map[string]*string) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	groups := client.ConfigResources{Node: c.Cluster, Type: kmsg.ConfigResourceTypeGroupConfig}
	if err := groups.Alter(ctx, id, values); err != nil {
		return fmt.Errorf("alter the settings of group %q: %w", id, err)
	}
	return nil
}

// DeadLetterWarnings says in a sentence why a group's dead letters are not written, if that is so, once it has got the values.
func (c Client) DeadLetterWarnings(ctx context.Context, id string, values map[string]string) (sentences []string) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	problems, err := nodeinfo.DeadLetterQuery{Group: id, Set: values}.Ask(ctx, cmp.Or[kmsg.Requestor](c.Home, c.Cluster))
	if err != nil {
		return []string{fmt.Sprintf("It is not known whether the group's dead letters are written: %v.", err)}
	}
	for _, p := range problems {
		sentences = append(sentences, p.Sentence())
	}
	return sentences
}

// Named returns the rows of some settings.
func (all Settings) Named(names ...string) Settings {
	return slices.DeleteFunc(slices.Clone(all), func(s configs.Setting) bool { return !slices.Contains(names, s.Name) })
}

// Value returns a setting's value on the first node, or "" if the nodes do not have the setting.
func (all Settings) Value(name string) string {
	if rows := all.Named(name); len(rows) > 0 && rows[0].Value != nil {
		return *rows[0].Value
	}
	return ""
}

func (all Settings) number(name string) int64 {
	n, _ := strconv.ParseInt(all.Value(name), 10, 64) // 0 if the nodes lack it
	return n
}

// Retries says in a sentence how a share group retries, and how long an outage of its consumers it survives. It is ""
// without back-off.
func (all Settings) Retries() string {
	limit := int(all.number("share.delivery.count.limit"))
	backoff := settings.Backoff{
		First: settings.Milliseconds(all.number("share.retry.backoff.ms")), Max: settings.Milliseconds(all.number("share.retry.backoff.max.ms")),
	}
	if backoff.First == 0 {
		return ""
	}
	var waits []string
	for n := 1; n < limit; n++ {
		waits = append(waits, backoff.After(n).String())
	}
	return fmt.Sprintf("A record is delivered up to %d times, with waits of %s between. The group survives an outage of %s.",
		limit, strings.Join(waits, ", "), backoff.Total(limit))
}

// Delay is the age below which a share group gets no record.
func (all Settings) Delay() time.Duration {
	return settings.Milliseconds(all.number("share.delivery.delay.ms"))
}
