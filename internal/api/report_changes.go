package api

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/nodeinfo"
)

// reportedBytesMax bounds the texts of a report's changes. Ordinary ones take a fifth of it.
const reportedBytesMax = 512 << 10

// reportChanges returns the newest changes that a client with DESCRIBE on the cluster may see.
func (c call) reportChanges(most int) (shown []nodeinfo.Change) {
	room := reportedBytesMax
	for _, r := range c.h.Changes() {
		out, size := nodeinfo.Change{Node: int32(c.h.Node), Time: r.Time.UnixMilli(), What: r.Message}, 0
		for a := range r.Attrs {
			value := a.Value.String()
			switch size += len(value); a.Key {
			case "principal":
				out.Principal = value
			case "client":
				out.Client = value
			case "address":
				out.Address = value
			default:
				out.Facts = append(out.Facts, nodeinfo.Fact{Name: a.Key, Value: value})
			}
		}
		if out.Facts = c.visibleFacts(out.Facts); out.Facts == nil {
			continue
		}
		if shown, room = append(shown, out), room-size; len(shown) == most || room <= 0 {
			break
		}
	}
	return shown
}

// visibleFacts returns what the client may see of a change; nil if it may not know of it at all.
func (c call) visibleFacts(facts []nodeinfo.Fact) []nodeinfo.Fact {
	if !c.guarded || len(facts) == 0 {
		return facts
	}
	subject := facts[0]
	if len(subject.Value) > factBytesMax { // ACLs cannot be matched with a name that was cut
		return []nodeinfo.Fact{}
	}
	ofSetting := slices.ContainsFunc(facts, func(f nodeinfo.Fact) bool { return f.Name == "setting" || f.Name == "logger" || f.Name == "quota" })
	if !c.seesSubject(acl.Describe, subject) || ofSetting && !c.seesSubject(acl.DescribeConfigs, subject) {
		return nil
	}
	for i, f := range facts {
		if subject.Name == "group" && !ofSetting && (f.Name == "offsets" || f.Name == "old" || f.Name == "new") {
			facts[i].Value = c.visibleOffsets(f.Value)
		}
	}
	return slices.DeleteFunc(facts, func(f nodeinfo.Fact) bool {
		return f.Name == "settings" && !c.seesSubject(acl.DescribeConfigs, subject)
	})
}

// seesSubject checks a right on what a change's first fact names. An unknown kind is hidden.
func (c call) seesSubject(op acl.Operation, subject nodeinfo.Fact) bool {
	switch subject.Name {
	case "topic":
		return c.sees(op, acl.Topic, subject.Value)
	case "partition":
		return c.sees(op, acl.Topic, topicOfPartition(subject.Value))
	case "group":
		return c.sees(op, acl.Group, subject.Value)
	case "token":
		return c.sees(op, acl.DelegationToken, subject.Value)
	case "acl": // see aclFacts
		kind, rest, _ := strings.Cut(subject.Value, ":")
		_, name, _ := strings.Cut(rest, ":")
		return !slices.ContainsFunc([]acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID}, func(on acl.ResourceType) bool {
			return (kind == on.String() || kind == acl.AnyResource.String()) && !c.sees(op, on, name)
		})
	case "broker", "node", "feature", "user", "entity":
		return c.sees(op, acl.Cluster, acl.ClusterName)
	}
	return false
}

// visibleOffsets filters what offsets.text has written, and marks a gap. A word that was cut
// before its "=" may be a part of any name.
func (c call) visibleOffsets(text string) string {
	all := strings.Fields(text)
	kept := slices.DeleteFunc(all, func(word string) bool {
		name, _, complete := strings.Cut(word, "=")
		return !complete || !c.sees(acl.Describe, acl.Topic, topicOfPartition(name))
	})
	if len(kept) < len(all) {
		kept = append(kept, "…")
	}
	return strings.Join(kept, " ")
}

// topicOfPartition returns "orders" for "orders-3".
func topicOfPartition(name string) string { return name[:max(0, strings.LastIndexByte(name, '-'))] }
