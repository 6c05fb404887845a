package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// This file makes the accounts complete. A backup records what the cluster holds and it does not save, for every row of
// loss.Inventory. A restore compares that, and what is saved, with what its cluster ends up with.

// flagOf returns the flag that saves and restores a kind, and whether it is given.
func (p Parts) flagOf(kind string) (flag string, given bool) {
	switch kind {
	case loss.KindUser:
		return "--users", p.Users
	case loss.KindACL, loss.KindMember:
		return "--acls", p.ACLs
	case loss.KindQuota, loss.KindPolicy:
		return "--quotas", p.Quotas
	}
	return "", false
}

// readHoldings reads the listed rows that are wanted. A user counts by name alone.
func readHoldings(ctx context.Context, env *cli.Env, c *client.Cluster, wanted func(kind string) bool) (h loss.Holdings) {
	ctx, cancel := context.WithTimeout(ctx, env.Timeout())
	defer cancel()
	var kinds []string
	for _, row := range loss.Inventory() {
		if row.Listed && wanted(row.Kind) {
			kinds = append(kinds, row.Kind)
		}
	}
	if kinds != nil {
		h = holdings.Read(ctx, c, kinds...)
	}
	delete(h.Items, loss.KindPassword)
	for user := range h.Items[loss.KindUser] {
		h.Add(loss.KindUser, user, "")
	}
	return h
}

// positionName names a group's offsets in a topic, as an item of loss.KindGroup or loss.KindQueue.
func positionName(group, topic string) string { return group + " in " + topic }

// addPositions adds where the cluster's groups have offsets.
func addPositions(ctx context.Context, c *client.Cluster, h *loss.Holdings) {
	offsets, failed, err := holdings.Offsets(ctx, c)
	groups, unlisted := c.ListGroups(ctx)
	err = cmp.Or(err, unlisted)
	for _, o := range offsets {
		if groups[o.Group].ProtocolType == "share" {
			h.Add(loss.KindQueue, positionName(o.Group, o.Topic), "")
		} else {
			h.Add(loss.KindGroup, positionName(o.Group, o.Topic), "")
		}
	}
	for _, id := range slices.Sorted(maps.Keys(failed)) {
		err = fmt.Errorf("group %q: %w", id, failed[id])
	}
	if err != nil {
		h.Doubt(loss.KindGroup, err.Error())
	}
}

func addAccess(h *loss.Holdings, a archive.Access) {
	for _, user := range a.Users {
		h.Add(loss.KindUser, user, "")
	}
	for _, b := range a.ACLs {
		h.Add(loss.KindACL, b.ACL().String(), "")
	}
	for _, q := range a.Quotas {
		h.Add(loss.KindQuota, fmt.Sprintf("%s: %s", q.Entity, q.Name), fmt.Sprint(q.Value))
	}
	addResources(h, loss.KindMember, a.Groups)
	addResources(h, loss.KindPolicy, a.Policies)
}

func addResources(h *loss.Holdings, kind string, all archive.Resources) {
	for name, values := range all {
		h.AddSettings(kind, name, values)
	}
}

// scope is what a command is about.
type scope struct {
	Parts
	// topics has the saved names of its topics, and groups those that have offsets in them.
	topics, groups map[string]bool
	// whole is set unless topics are named or left out.
	whole bool
}

func scopeOf(p Parts, topics []archive.Topic, named bool) scope {
	s := scope{Parts: p, topics: map[string]bool{}, groups: map[string]bool{}, whole: !named && len(topics) > 0}
	for _, t := range topics {
		s.topics[t.Name] = true
		for _, p := range t.Partitions {
			for _, c := range slices.Concat(p.Commits, p.Queues) {
				s.groups[c.Group] = true
			}
		}
	}
	return s
}

// narrow drops what does not concern the command. Topics concern their groups with their settings, the policies and ACLs that
// cover either, and the users and members that those ACLs name.
func (s scope) narrow(h loss.Holdings) {
	if s.whole {
		return
	}
	for _, kind := range []string{loss.KindGroup, loss.KindQueue} {
		h.Drop(kind, func(name string) bool {
			if group, topic, ok := strings.CutLast(name, " in "); ok && s.topics[topic] {
				s.groups[group] = true
				return false
			}
			return true
		})
	}
	covers := func(names map[string]bool, pattern string, prefixed bool) bool {
		return names[pattern] || slices.ContainsFunc(slices.Collect(maps.Keys(names)), func(name string) bool {
			return pattern == "*" || prefixed && strings.HasPrefix(name, pattern)
		})
	}
	principals := map[string]bool{}
	concerns := map[string]func(name string) bool{
		loss.KindGroup:       func(string) bool { return true },
		loss.KindQueue:       func(string) bool { return true },
		loss.KindSchema:      func(string) bool { return true },
		loss.KindTransaction: func(topic string) bool { return s.topics[topic] },
		loss.KindPolicy:      func(prefix string) bool { return covers(s.topics, prefix, true) },
		loss.KindGroupSetting: func(name string) bool {
			_, group, _ := strings.Cut(name, " of ")
			return s.groups[group]
		},
		loss.KindACL: func(name string) bool {
			m := aclText.FindStringSubmatch(name)
			if m == nil || !covers(map[string]map[string]bool{"TOPIC": s.topics, "GROUP": s.groups}[m[2]], m[4], m[3] == "PREFIXED") {
				return false
			}
			principals[m[1]] = true
			return true
		},
		loss.KindMember: func(name string) bool {
			member, group, _ := strings.Cut(name, " in Group:")
			principals[member] = principals[member] || principals["Group:"+group]
			return principals["Group:"+group]
		},
		loss.KindUser: func(name string) bool { return principals["User:"+name] },
	}
	for _, row := range loss.Inventory() { // ACLs precede members, and those users
		concerned := concerns[row.Kind]
		_, given := s.flagOf(row.Kind)
		h.Drop(row.Kind, func(name string) bool { return (concerned == nil || !concerned(name)) && !given })
		if !given && (concerned == nil || len(s.topics) == 0) {
			delete(h.Unknown, row.Kind)
		}
	}
}

// aclText matches acl.Binding.String, with the principal and the resource's type, pattern and name.
var aclText = regexp.MustCompile(`(?s)^\w+ (.*?) from \S+ to \w+ (\w+):(\w+):(.*)$`)

// leftBehind returns the account of what from has, and to lacks. It says what would have carried an item, if anything would.
func leftBehind(from, to, unsaved loss.Holdings, given Parts, noGroups bool) loss.Account {
	account := loss.Join(loss.LeftBehind("", from, to))
	for i, e := range account {
		if e.Name == loss.All || to.Has(e.Kind, e.Name) {
			continue
		}
		switch flag, isGiven := given.flagOf(e.Kind); {
		case flag != "" && unsaved.Has(e.Kind, e.Name):
			account[i].Reason = "it is not in the backup; " + printable.Command("chronik backup --%s", strings.TrimPrefix(flag, "--")) + " saves it"
		case flag != "" && !isGiven:
			account[i].Reason = "it is in the backup, and " + flag + " restores it"
		case e.Kind == loss.KindGroup, e.Kind == loss.KindQueue, e.Kind == loss.KindGroupSetting && (noGroups || unsaved.Has(e.Kind, e.Name)):
			account[i].Reason = "--no-groups leaves it out"
		case e.Kind == loss.KindTopic:
			account[i].Reason = "it has a group's dead letters, and is left out; name it too"
		case e.Kind == loss.KindTransaction:
			account[i].Reason = "the backup ends before a transaction that was open in this topic"
		}
	}
	return account
}

// savedHoldings returns what the backup's cluster held, as far as it concerns the restore.
func (r *restorer) savedHoldings(m archive.Manifest, s scope) (h loss.Holdings) {
	unsaved := m.Unsaved
	if unsaved == nil {
		const why = "the backup is from before release 0.7"
		unsaved = new(loss.Backup.Unknown(why))
		for _, kind := range []string{loss.KindQueue, loss.KindUser, loss.KindACL, loss.KindMember, loss.KindQuota, loss.KindPolicy} {
			unsaved.Doubt(kind, why)
		}
		if m.GroupSettings == nil {
			unsaved.Doubt(loss.KindGroupSetting, why)
		}
	}
	for kind, items := range unsaved.Items {
		for name, value := range items {
			h.Add(kind, name, value)
		}
	}
	var a archive.Access
	if m.Access != nil {
		var err error
		if a, err = r.dir.ReadAccess(*m.Access); err != nil {
			h.Doubt(loss.KindACL, err.Error())
		}
	}
	for kind, why := range unsaved.Unknown {
		if _, saved := (Parts{Users: a.Users != nil, ACLs: a.ACLs != nil, Quotas: a.Quotas != nil}).flagOf(kind); !saved {
			h.Doubt(kind, why)
		}
	}
	addAccess(&h, a)
	addResources(&h, loss.KindGroupSetting, m.GroupSettings)
	for _, t := range r.targets {
		for _, id := range t.leftOutQueues {
			h.Add(loss.KindQueue, positionName(id, t.savedName), "")
		}
	}
	s.narrow(h)
	return h
}

// compareHoldings sets r.from and r.to. Beside the originals, nothing counts that is still there.
func (r *restorer) compareHoldings(ctx context.Context, m archive.Manifest, s scope) {
	r.from = r.savedHoldings(m, s)
	delete(r.from.Items, loss.KindTopic)
	addDeadLetterTopics(&r.from, func(topic string) bool {
		existed := m.Unsaved == nil || m.Unsaved.Has(loss.KindTopic, topic) ||
			slices.ContainsFunc(m.Topics, func(t archive.Topic) bool { return t.Name == topic })
		if !existed || s.topics[topic] {
			return false
		}
		found, _ := r.cluster.ListTopics(ctx, topic)
		return !found.Has(topic)
	})
	r.to = readHoldings(ctx, r.env, r.cluster, func(kind string) bool { return len(r.from.Items[kind]) > 0 })
	addAccess(&r.to, r.access)
	if len(r.renames) == 0 {
		return
	}
	if r.noGroups || len(r.from.Items[loss.KindGroup])+len(r.from.Items[loss.KindQueue]) > 0 {
		addPositions(ctx, r.cluster, &r.to)
	}
	here, err := r.cluster.Metadata(ctx, slices.Collect(maps.Keys(s.topics))...)
	beside := err == nil && here.Cluster == m.ClusterID
	for _, t := range r.targets {
		beside = beside && here.Topics.Has(t.savedName)
		for p := range t.leftOut {
			t.leftOut[p] = slices.DeleteFunc(t.leftOut[p], func(c archive.Commit) bool { return r.to.Has(loss.KindGroup, positionName(c.Group, t.savedName)) })
		}
	}
	if beside {
		clear(r.from.Unknown)
		delete(r.from.Items, loss.KindTransaction)
	}
}
