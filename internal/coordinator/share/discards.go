package share

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
)

const (
	// discardsKept is how long a group is reported after it last discarded a record.
	discardsKept = 24 * time.Hour
	// discardingGroupsMax bounds the groups that a node remembers. The one that has been quiet for longest makes room.
	discardingGroupsMax = 1000
)

// discards reports whether a group loses records to a short outage of its consumers: it retries at once, and keeps
// nothing of a record that reaches the delivery limit.
func discards(v *settings.ShareValues) bool { return v.Backoff.First == 0 && v.DeadLetter.Topic == "" }

// countDiscards notes that records of such a group have reached the delivery limit.
func (m *Manager) countDiscards(group string, records int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, known := m.mu.discards[group]
	if !known && len(m.mu.discards) >= discardingGroupsMax {
		oldest := nodeinfo.Discards{Last: time.Now().UnixMilli()}
		for _, other := range m.mu.discards {
			if other.Last <= oldest.Last || oldest.Group == "" {
				oldest = other
			}
		}
		delete(m.mu.discards, oldest.Group)
	}
	m.mu.discards[group] = nodeinfo.Discards{Group: group, Records: d.Records + records, Last: time.Now().UnixMilli()}
}

// Discards returns the groups that have recently discarded records on this node, and still have neither back-off nor
// dead letters, sorted by id.
func (m *Manager) Discards() []nodeinfo.Discards {
	m.mu.Lock()
	all := slices.Collect(maps.Values(m.mu.discards))
	m.mu.Unlock()
	slices.SortFunc(all, func(a, b nodeinfo.Discards) int { return strings.Compare(a.Group, b.Group) })
	o, image := &m.options, m.options.Image()
	return slices.DeleteFunc(all, func(d nodeinfo.Discards) bool {
		values := image.GroupLayers(d.Group, o.Node, o.Static).GroupValues().Share
		return time.Since(time.UnixMilli(d.Last)) > discardsKept || !discards(&values)
	})
}
