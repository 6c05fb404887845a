package api

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/server"
)

// offsets has an offset for each partition: a committed offset, or a log start offset.
type offsets map[model.TopicPartition]model.Offset

// offsetsBefore returns the offsets that a request may change: the committed offsets by group, or the log start offsets
// under the key "". Offsets that cannot be read at the moment are missing.
func (h *Handler) offsetsBefore(ctx context.Context, kreq kmsg.Request) map[string]offsets {
	all := make(map[string]offsets)
	switch r := kreq.(type) {
	case *kmsg.DeleteRecordsRequest:
		all[""] = make(offsets)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				name := topicPartition(t.Topic, p.Partition)
				if local := h.Partitions.Get(name); local != nil {
					all[""][name] = local.Offsets().Start
				}
			}
		}
	case *kmsg.DeleteGroupsRequest:
		for _, g := range r.Groups {
			all[g] = h.committedOffsets(ctx, g, nil)
		}
	case *kmsg.OffsetDeleteRequest:
		all[r.Group] = h.committedOffsets(ctx, r.Group, nil)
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
		all[r.Group] = h.committedOffsets(ctx, r.Group, of)
	}
	return all
}

// committedTopic returns the name of the i-th topic of a commit, which may be given by id.
func committedTopic(image *meta.Image, r *kmsg.OffsetCommitRequest, i int) string {
	if topic := image.Topics.ByID(r.Topics[i].TopicID); r.Version >= 10 && topic != nil {
		return topic.Name
	}
	return r.Topics[i].Topic
}

// committedOffsets returns a group's offsets of the given topics, or of all topics for nil.
func (h *Handler) committedOffsets(ctx context.Context, group string, of []kmsg.OffsetFetchRequestGroupTopic) offsets {
	r := kmsg.NewPtrOffsetFetchRequest()
	r.SetVersion(offsetFetchGroupsSince)
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group, asked.Topics = group, of
	r.Groups = append(r.Groups, asked)
	found := make(offsets)
	for _, g := range h.Groups.OffsetFetch(ctx, r).Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && p.Offset >= 0 {
					found[topicPartition(t.Topic, p.Partition)] = model.Offset(p.Offset)
				}
			}
		}
	}
	return found
}

// listedDeletionsMax is for how many partitions of a topic the history lists one request's deletions singly. More become one
// entry, so that they do not displace all other changes. The node's log and the audit log always have each partition.
const listedDeletionsMax = 10

func (c *changeTracker) recordsDeleted(_ *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse) {
	const action = "Records deleted"
	for _, t := range resp.Topics {
		var events []change.Event
		together := notChanged
		for _, p := range t.Partitions {
			name, o := topicPartition(t.Topic, p.Partition), c.outcomeOf(p.ErrorCode)
			if old, known := c.offsets[""][name]; o != notChanged && (p.ErrorCode != 0 || !known || old != model.Offset(p.LowWatermark)) {
				details := []change.Detail{change.Number("old_start", old), change.Number("new_start", p.LowWatermark)}
				events = append(events, c.stamped(o, change.Event{Action: action, Resource: change.OfPartition(name), Details: details}))
				together = max(together, o)
			}
		}
		report := c.h.listChange
		if len(events) > listedDeletionsMax {
			report = c.h.logChange
			c.h.changes.Add(c.stamped(together, change.Event{
				Action: action, Resource: change.Topic.Named(t.Topic), Details: []change.Detail{change.Number("partitions", len(events))},
			}))
		}
		for _, e := range events {
			report(slog.LevelInfo, e)
			c.h.auditChange(c.req, &e)
		}
	}
}

func (c *changeTracker) directoriesAltered(r *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse) {
	refused := make(map[model.TopicPartition]bool)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			refused[topicPartition(t.Topic, p.Partition)] = p.ErrorCode != 0
		}
	}
	for _, d := range r.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if name := topicPartition(t.Topic, p); !refused[name] {
					c.record("Partition sent to a log directory", changed, change.OfPartition(name), change.Text("directory", d.Dir))
				}
			}
		}
	}
}

func (c *changeTracker) markersWritten(r *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) {
	for i, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				c.record("Transaction ended", c.outcomeOf(p.ErrorCode), change.OfPartition(topicPartition(t.Topic, p.Partition)),
					change.Number("producer", m.ProducerID), change.Text("committed", strconv.FormatBool(r.Markers[i].Committed)))
			}
		}
	}
}

// openTransaction returns the transaction that an InitProducerId would abort, or nil. Tools abort with that request.
//
// It must not wait for a commit. Requests would go on in any order afterwards, and one that its client has given up would
// fence its own retry.
func (h *Handler) openTransaction(kreq kmsg.Request) *kmsg.DescribeTransactionsResponseTransactionState {
	r, ok := kreq.(*kmsg.InitProducerIDRequest)
	if !ok {
		return nil
	}
	return h.Transactions.Ongoing(*r.TransactionalID)
}

func (c *changeTracker) producerFenced(r *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) {
	if c.transaction == nil {
		return
	}
	o := c.outcomeOf(resp.ErrorCode)
	if resp.ErrorCode == kerr.ConcurrentTransactions.Code { // the abort is decided, and its markers are being written
		o = changed
	}
	c.record("Transaction aborted", o, change.Transaction.Named(*r.TransactionalID),
		change.Number("producer", c.transaction.ProducerID), timeDetail("began", model.Timestamp(c.transaction.StartTimestamp)))
}

func (c *changeTracker) groupsDeleted(_ *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) {
	for _, g := range resp.Groups {
		c.record("Group deleted", c.outcomeOf(g.ErrorCode), change.Group.Named(g.Group), change.Offsets("offsets", c.offsets[g.Group]))
	}
}

// removedByAdmin distinguishes a member that is removed from one that leaves, which knows its own id. Kafka's tools begin
// the reason with these words, unless they are given another.
func removedByAdmin(req *server.Request, m kmsg.LeaveGroupRequestMember) bool {
	return m.MemberID == "" || m.Reason != nil && strings.HasPrefix(*m.Reason, "member was removed by an admin") ||
		isTool(req.ClientID) && !strings.HasPrefix(m.MemberID, req.ClientID+"-")
}

func (c *changeTracker) membersRemoved(r *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	for i, m := range r.Members {
		code := resp.ErrorCode
		if code == 0 && i < len(resp.Members) {
			code = resp.Members[i].ErrorCode
		}
		if removedByAdmin(c.req, m) {
			c.record("Member removed", c.outcomeOf(code), change.Group.Named(r.Group),
				change.Text("member", *cmp.Or(m.InstanceID, &m.MemberID)), change.Text("reason", *cmp.Or(m.Reason, new(""))))
		}
	}
}

func (c *changeTracker) offsetsDeleted(r *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	codes := make(map[model.TopicPartition]int16)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			codes[topicPartition(t.Topic, p.Partition)] = p.ErrorCode
		}
	}
	gone, all := make(offsets), notChanged
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			name := topicPartition(t.Topic, p.Partition)
			old, was := c.offsets[r.Group][name]
			if o := c.outcomeOf(cmp.Or(resp.ErrorCode, codes[name])); o == maybeChanged || o == changed && was {
				gone[name], all = old, max(all, o)
			}
		}
	}
	c.record("Offsets deleted", all, change.Group.Named(r.Group), change.Offsets("offsets", gone))
}

// noteShareStarts gives the request's changeTracker the start offsets that a share group has before the request.
func noteShareStarts(ctx context.Context, group string, states []sharestate.Result) {
	c, ok := ctx.Value(trackerKey{}).(*changeTracker)
	if !ok {
		return
	}
	image, starts := c.h.Image(), make(offsets)
	for _, s := range states {
		if topic := image.Topics.ByID(s.Topic); topic != nil {
			starts[model.TopicPartition{Topic: topic.Name, Partition: s.Partition}] = s.Start
		}
	}
	c.offsets[group] = starts
}

// shareOffsetsSet also records a start offset that stays the same, because the acknowledgements after it are deleted.
func (c *changeTracker) shareOffsetsSet(r *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse) {
	old, now, all := make(offsets), make(offsets), notChanged
	for i, t := range r.Topics {
		for j, p := range t.Partitions {
			code := resp.ErrorCode
			if code == 0 {
				code = resp.Topics[i].Partitions[j].ErrorCode
			}
			o, name := c.outcomeOf(code), topicPartition(t.Topic, p.Partition)
			if o == notChanged {
				continue
			}
			now[name], all = model.Offset(p.StartOffset), max(all, o)
			if before, was := c.offsets[r.GroupID][name]; was {
				old[name] = before
			}
		}
	}
	c.record("Offsets reset", all, change.Group.Named(r.GroupID), change.Offsets("old", old), change.Offsets("new", now))
}

func (c *changeTracker) shareOffsetsDeleted(r *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse) {
	outcomes, all := make(map[string]outcome), notChanged
	for _, t := range r.Topics {
		outcomes[t.Topic] = c.outcomeOf(resp.ErrorCode)
	}
	for _, t := range resp.Topics {
		outcomes[t.Topic] = c.outcomeOf(cmp.Or(resp.ErrorCode, t.ErrorCode))
	}
	gone := c.offsets[r.GroupID]
	maps.DeleteFunc(gone, func(name model.TopicPartition, _ model.Offset) bool {
		all = max(all, outcomes[name.Topic])
		return outcomes[name.Topic] == notChanged
	})
	c.record("Offsets deleted", all, change.Group.Named(r.GroupID), change.Offsets("offsets", gone))
}
