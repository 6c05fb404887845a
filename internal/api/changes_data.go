package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// offsets are those of partitions: committed ones, or where logs begin.
type offsets map[model.TopicPartition]model.Offset

// text is such as "orders-0=12 orders-1=7".
func (o offsets) text() string {
	var parts []string
	for name, at := range o {
		parts = append(parts, fmt.Sprintf("%s=%d", name, at))
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// offsetsBefore are the offsets that a request may change: by group what it has committed,
// or by no group where logs begin. What cannot be asked now is missing.
func (h *Handler) offsetsBefore(ctx context.Context, kreq kmsg.Request) map[string]offsets {
	all := make(map[string]offsets)
	switch r := kreq.(type) {
	case *kmsg.DeleteRecordsRequest:
		all[""] = make(offsets)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
				if local := h.Partitions.Get(name); local != nil {
					all[""][name] = local.Offsets().Start
				}
			}
		}
	case *kmsg.DeleteGroupsRequest:
		for _, g := range r.Groups {
			all[g] = h.committed(ctx, g, nil)
		}
	case *kmsg.OffsetDeleteRequest:
		all[r.Group] = h.committed(ctx, r.Group, nil)
	case *kmsg.OffsetCommitRequest:
		image := h.Image()
		of := []kmsg.OffsetFetchRequestGroupTopic{}
		for i := range r.Topics {
			t := kmsg.NewOffsetFetchRequestGroupTopic()
			t.Topic = committedTopic(image, r, i)
			for _, p := range r.Topics[i].Partitions {
				t.Partitions = append(t.Partitions, p.Partition)
			}
			of = append(of, t)
		}
		all[r.Group] = h.committed(ctx, r.Group, of)
	}
	return all
}

// committedTopic is the name of a topic whose offsets are committed.
func committedTopic(image *meta.Image, r *kmsg.OffsetCommitRequest, i int) string {
	if topic := image.Topics.ByID(r.Topics[i].TopicID); r.Version >= 10 && topic != nil {
		return topic.Name
	}
	return r.Topics[i].Topic
}

// committed are the offsets of a group, for some topics or, nil, all.
func (h *Handler) committed(ctx context.Context, group string, of []kmsg.OffsetFetchRequestGroupTopic) offsets {
	r := kmsg.NewPtrOffsetFetchRequest()
	r.SetVersion(offsetFetchGroups)
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group, asked.Topics = group, of
	r.Groups = append(r.Groups, asked)
	found := make(offsets)
	for _, g := range h.Groups.OffsetFetch(ctx, r).Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && p.Offset >= 0 {
					found[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}] = model.Offset(p.Offset)
				}
			}
		}
	}
	return found
}

func (c *change) recordsDeleted(answer *kmsg.DeleteRecordsResponse) {
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
			old, known := c.offsets[""][name]
			if p.ErrorCode != 0 || known && old == model.Offset(p.LowWatermark) {
				continue
			}
			c.add("Records deleted", nil, fact{"partition", name.String()},
				fact{"old_start", strconv.FormatInt(int64(old), 10)}, fact{"new_start", strconv.FormatInt(p.LowWatermark, 10)})
		}
	}
}

func (c *change) directoriesAltered(r *kmsg.AlterReplicaLogDirsRequest, answer *kmsg.AlterReplicaLogDirsResponse) {
	refused := make(map[model.TopicPartition]bool)
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			refused[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}] = p.ErrorCode != 0
		}
	}
	for _, d := range r.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if name := (model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p)}); !refused[name] {
					c.add("Partition sent to a log directory", nil, fact{"partition", name.String()}, fact{"directory", d.Dir})
				}
			}
		}
	}
}

func (c *change) markersWritten(r *kmsg.WriteTxnMarkersRequest, answer *kmsg.WriteTxnMarkersResponse) {
	for i, m := range answer.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
					c.add("Transaction ended", nil, fact{"partition", name.String()},
						fact{"producer", strconv.FormatInt(m.ProducerID, 10)}, fact{"committed", strconv.FormatBool(r.Markers[i].Committed)})
				}
			}
		}
	}
}

func (c *change) groupsDeleted(answer *kmsg.DeleteGroupsResponse) {
	for _, g := range answer.Groups {
		if g.ErrorCode == 0 {
			c.add("Group deleted", nil, fact{"group", g.Group}, fact{"offsets", c.offsets[g.Group].text()})
		}
	}
}

// removedByAdmin tells a member that is removed from one that leaves: Kafka's tools begin
// the reason with these words.
func removedByAdmin(m kmsg.LeaveGroupRequestMember) bool {
	return m.Reason != nil && strings.HasPrefix(*m.Reason, "member was removed by an admin")
}

func (c *change) membersRemoved(r *kmsg.LeaveGroupRequest, answer *kmsg.LeaveGroupResponse) {
	for i, m := range answer.Members {
		if answer.ErrorCode != 0 || m.ErrorCode != 0 || i >= len(r.Members) || !removedByAdmin(r.Members[i]) {
			continue
		}
		name := m.MemberID
		if m.InstanceID != nil {
			name = *m.InstanceID
		}
		c.add("Member removed", nil, fact{"group", r.Group}, fact{"member", name}, fact{"reason", *r.Members[i].Reason})
	}
}

func (c *change) offsetsDeleted(r *kmsg.OffsetDeleteRequest, answer *kmsg.OffsetDeleteResponse) {
	gone := make(offsets)
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
			if old, was := c.offsets[r.Group][name]; was && p.ErrorCode == 0 {
				gone[name] = old
			}
		}
	}
	if answer.ErrorCode == 0 && len(gone) > 0 {
		c.add("Offsets deleted", nil, fact{"group", r.Group}, fact{"offsets", gone.text()})
	}
}

// offsetsSet tells of offsets that an administrator has given a group. A consumer that has
// chosen its partitions itself commits by the same request as it reads on, again and again:
// that is told only where it goes back.
func (c *change) offsetsSet(ctx context.Context, r *kmsg.OffsetCommitRequest, answer *kmsg.OffsetCommitResponse) {
	old, now := make(offsets), make(offsets)
	back := false
	for i, t := range r.Topics {
		topic := committedTopic(c.before, r, i)
		for j, p := range t.Partitions {
			name := model.TopicPartition{Topic: topic, Partition: model.Partition(p.Partition)}
			before, was := c.offsets[r.Group][name]
			if answer.Topics[i].Partitions[j].ErrorCode != 0 || was && before == model.Offset(p.Offset) {
				continue
			}
			if now[name] = model.Offset(p.Offset); was {
				old[name] = before
			}
			back = back || was && p.Offset < int64(before)
		}
	}
	if len(now) == 0 || !back && !c.fromOutside(ctx, r.Group) {
		return
	}
	c.add("Offsets reset", nil, fact{"group", r.Group}, fact{"old", old.text()}, fact{"new", now.text()})
}

// fromOutside reports whether a commit that goes forward is an administrator's: the group
// has had members, and the connection does not commit all the time.
func (c *change) fromOutside(ctx context.Context, group string) bool {
	if !c.h.outsiders.first(group+" "+c.req.Conn.Remote.String(), c.req.Received) {
		return false
	}
	ask := kmsg.NewPtrDescribeGroupsRequest()
	ask.Groups = []string{group}
	for _, g := range c.h.Groups.DescribeGroups(ctx, ask).Groups {
		return g.ErrorCode == 0 && g.ProtocolType != ""
	}
	return false
}

const (
	// outsideInterval is how far apart the commits of a consumer are at most that reads on:
	// Kafka's default is five seconds.
	outsideInterval = time.Minute
	outsidersMax    = 1000
)

// outsiders are clients that have committed offsets for a group without being a member, and
// when they last did.
type outsiders struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// first notes a commit, and reports whether there was none shortly before it.
func (o *outsiders) first(who string, at time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	before, known := o.last[who]
	if !known && len(o.last) >= outsidersMax {
		maps.DeleteFunc(o.last, func(_ string, last time.Time) bool { return at.Sub(last) > outsideInterval })
		if len(o.last) >= outsidersMax {
			return false // so many are consumers
		}
	}
	o.last[who] = at
	return !known || at.Sub(before) > outsideInterval
}
