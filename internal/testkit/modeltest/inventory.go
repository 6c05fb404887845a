package modeltest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	listed "github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/kafka/loss"
)

// This file has the audit's part for each row of loss.Inventory. A row that is Listed needs only a way to change an item.

// subject is how the audit reads and compares a row, and how a scenario changes it.
type subject struct {
	// read adds the row to h, which has the rows before it. compare checks it. Both are nil if the row is Listed.
	read    func(w *world, h *holdings, n *node) error
	compare func(w *world, c comparison, row loss.Row)
	// put changes an item, as the operation item-KIND. Otherwise operation names the one that does.
	put       func(w *world, ctx context.Context, c *client.Cluster, a arguments) error
	operation string
	// ofClients is set if the row changes only where clients are, or have been before a change of sides.
	ofClients bool
}

func subjectFor(row loss.Row) subject {
	s := map[string]subject{
		loss.KindTopic:       {read: (*world).readTopics, compare: (*world).compareTopics, operation: "side-topic"},
		loss.KindSetting:     {read: (*world).readSettings, compare: (*world).compareSettings, put: (*world).putSetting, ofClients: true},
		loss.KindPartition:   {read: (*world).readLogs, compare: (*world).compareLogs, operation: "side-write"},
		loss.KindTransaction: {read: (*world).readOpen, compare: (*world).compareOpen, put: (*world).putOpen, ofClients: true},
		loss.KindGroup:       {read: (*world).readOffsets, compare: (*world).compareOffsets, operation: "side-commit"},
		loss.KindQueue:       {read: (*world).readQueues, compare: (*world).compareQueues, put: (*world).putQueue, ofClients: true},
		loss.KindSchema:      {read: (*world).readSchemaItems, compare: (*world).compareItems, put: (*world).putSchema, ofClients: true},

		loss.KindGroupSetting: {put: (*world).putGroupSetting}, loss.KindACL: {put: (*world).putACL},
		loss.KindMember: {put: (*world).putMember}, loss.KindUser: {put: (*world).putUser}, loss.KindToken: {put: (*world).putToken},
		loss.KindQuota: {put: (*world).putQuota}, loss.KindPolicy: {put: (*world).putPolicy},
		loss.KindClusterSetting: {put: (*world).putClusterSetting}, loss.KindSubscription: {put: (*world).putSubscription},
		loss.KindDeletedTopic: {put: (*world).putDeletedTopic, ofClients: true}, loss.KindMirror: {put: (*world).putMirror},
	}[row.Kind]
	if row.Listed {
		s.compare = (*world).compareItems
	}
	if s.put != nil {
		s.operation = "item-" + row.Kind
	}
	return s
}

// item names an item of a row.
type item struct{ kind, name string }

func (i item) String() string { return fmt.Sprintf("the %s %q", i.kind, i.name) }

func (i item) isRight() bool {
	return i.kind == loss.KindACL || i.kind == loss.KindMember || i.kind == loss.KindUser
}

// readListed reads the rows that are Listed. That takes a moment, which a scenario without items is spared. Nodes with faults may have old
// metadata, so the rows are unknown if there are some, except where sides differ: there such a node is down.
func (w *world) readListed(h *holdings) error {
	if w.sides == nil && (!w.hasItems || len(w.faulty) > 0) {
		for _, row := range loss.Inventory() {
			if row.Listed {
				h.Doubt(row.Kind, "it was not read")
			}
		}
		return nil
	}
	c, err := client.New(w.withLogin(w.optionsOn(w.client.host, without(w.nodes, w.faulty))))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), clientTimeout)
	defer cancel()
	h.Holdings = listed.Read(ctx, c)
	h.Drop(loss.KindACL, func(name string) bool { return !strings.Contains(name, userPrefix) })
	h.Drop(loss.KindMirror, func(name string) bool { return name == mirrorName })                         // the commands are about it
	h.Drop(loss.KindDeletedTopic, func(name string) bool { return !strings.HasPrefix(name, keptPrefix) }) // others may expire
	if len(h.Unknown) > 0 {
		return fmt.Errorf("some rows are unknown: %v", h.Unknown)
	}
	return nil
}

// itemSetting is the setting of topics that item-setting changes.
const itemSetting = "message.timestamp.after.max.ms"

func retentionNames() []string { return []string{"retention.ms", "retention.bytes", "cleanup.policy"} }

// readSettings reads those of the topics' own settings that mean the same in each cluster, and that no fence uses.
func (w *world) readSettings(h *holdings, n *node) error {
	for name := range h.topics {
		resp, err := ask[*kmsg.DescribeConfigsResponse](w, n, 4, &kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
				ConfigNames: append(retentionNames(), itemSetting, "segment.ms"),
			}},
		})
		if err != nil {
			return err
		}
		for _, c := range resp.Resources[0].Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				h.Add(loss.KindSetting, name+": "+c.Name, *c.Value)
			}
		}
	}
	return nil
}

// readOpen notes where a partition's first open transaction begins.
func (w *world) readOpen(h *holdings, _ *node) error {
	for name, t := range h.topics {
		for number, l := range t.logs {
			if l != nil && l.open >= 0 {
				h.Add(loss.KindTransaction, fmt.Sprintf("%s-%d", name, number), fmt.Sprint(l.open))
			}
		}
	}
	return nil
}

// readSchemaItems reads the versions of subjects. Only where sides differ is no write to the registry under way.
func (w *world) readSchemaItems(h *holdings, n *node) error {
	if w.sides == nil || !w.sides.hasSchemas {
		return nil
	}
	x, err := w.export(n)
	for _, v := range x.versions {
		if !v.Deleted {
			h.Add(loss.KindSchema, fmt.Sprintf("version %d of subject %q", v.Version, v.Subject), fmt.Sprint(v.ID, " ", v.Text))
		}
	}
	return err
}

// way returns the column of the inventory that applies to a command.
func (c change) way() loss.Way {
	switch {
	case c.other == nil:
		return loss.RestorePoint
	case c.follows:
		return loss.Mirror
	}
	return loss.Reversal
}

// knows reports whether both readings of a comparison have a row.
func (c comparison) knows(kind string) bool {
	return c.before[c.was].knows(kind) && c.after[c.is].knows(kind)
}

// replaces reports whether clients come from one cluster of the comparison to the other.
func (c comparison) replaces() bool { return c.was != c.is || c.rewound() }

// mayLag reports whether the last changes of a lost cluster may be missing, and the account says so.
func (c comparison) mayLag() bool { return c.rewound() && !c.settled && admitsUnknown(c.told) }

// carries reports whether a command has to carry a row, and may not merely name it. The model knows the limits of the fates.
func (w *world) carries(a *audit, row loss.Row) bool {
	if w.sides == nil || !row.Fates[a.way()].Carried || a.rewinds && !a.settled {
		return false
	}
	toKafka := a.way() == loss.Reversal && a.moves // the way back treats any old side as Kafka
	switch row.Kind {
	case loss.KindACL, loss.KindQuota:
		return !w.sides.narrow && !toKafka
	case loss.KindSchema:
		return !w.sides.twoRegistries && !toKafka
	}
	return true
}

// compareItems checks a row whose items have names and values.
func (w *world) compareItems(c comparison, row loss.Row) {
	if !c.knows(row.Kind) {
		return
	}
	before, after := c.before[c.was], c.after[c.is]
	for _, name := range slices.Sorted(maps.Keys(before.Items[row.Kind])) {
		i := item{row.Kind, name}
		what := fmt.Sprintf("%s has %s as %s instead of %s", c, i, after.state(i), before.state(i))
		switch {
		case after.state(i) == before.state(i):
			if c.replaces() && c.saysLeftBehind(i) && (w.sides == nil || !w.sides.newPassword[i]) {
				w.report(kindAccount, "%s has %s, which the account calls lost: %s", c, i, describe(c.final))
			}
		case c.replaces() && w.carries(c.audit, row) && !w.sides.apart[i]:
			w.report(kindCarried, "%s; the account is: %s", what, describe(c.told))
		case names(c.told, i.kind, i.name), c.finishedEarlier(), c.mayLag() && (c.other == nil || row.Fates[c.way()].Carried):
		case i.kind == loss.KindDeletedTopic && c.other == nil && names(c.told, loss.KindTopic, i.name): // a restore's kind for it
		case c.replaces() && names(c.told, i.kind, loss.All) && w.mayNotKnow(c, i.kind):
		case !c.replaces() && c.was == c.other && w.followsAnyway(c, row, i):
		default:
			w.report(kindAccount, "%s, and the account is: %s", what, describe(c.told))
		}
	}
}

// mayNotKnow reports whether a command has a reason to name a row only as a whole: its source is lost, there are faults, or
// only a login may list the row.
func (w *world) mayNotKnow(c comparison, kind string) bool {
	return c.rewinds && c.other != nil || w.sides == nil || kind == loss.KindToken
}

// followsAnyway reports whether the side that clients do not use has merely taken over the other side's change of an item. That
// excuses neither what the operator has given this side itself, nor a right that a reversal ends.
func (w *world) followsAnyway(c comparison, row loss.Row, i item) bool {
	if !row.Fates[c.way()].Carried || c.after[c.is].state(i) != c.before[c.from].state(i) {
		return false
	}
	return w.sides == nil || !w.sides.own[i] && (c.follows || !i.isRight())
}

// checkFollower checks that a side which follows after a command has the rows that are carried, although clients stay where they are.
func (w *world) checkFollower(a *audit) {
	if a.other == nil || a.moves {
		return
	}
	c := comparison{a, a.from, a.other}
	for _, row := range loss.Inventory() {
		if !row.Listed || !w.carries(a, row) || !c.knows(row.Kind) {
			continue
		}
		for name := range a.before[a.from].Items[row.Kind] {
			if i := (item{row.Kind, name}); a.after[a.other].state(i) != a.before[a.from].state(i) && !w.sides.apart[i] {
				w.report(kindCarried, "after %s, the mirror has %s as %s instead of %s", a.name, i, a.after[a.other].state(i), a.before[a.from].state(i))
			}
		}
	}
}

// compareTopics checks that the account has each topic or partition that is gone, even an empty one.
func (w *world) compareTopics(c comparison, _ loss.Row) {
	for _, name := range w.topicsOf(c) {
		was, is := c.before[c.was].topics[name], c.after[c.is].topics[name]
		switch {
		case is != nil && len(is.logs) >= len(was.logs), c.namesTopic(c.told, name), c.mayLag(), c.finishedEarlier():
		case is != nil && names(c.told, loss.KindPartition, fmt.Sprintf("%s-%d", name, len(is.logs))):
		case c.mirrors(c.was) && (c.before[c.from].topics[name] == nil || c.before[c.from].topics[name].id != was.id):
		default:
			w.report(kindAccount, "%s lacks %s, or a partition of it, and the account is: %s", c, name, describe(c.told))
		}
	}
}

// compareSettings checks that topics come along with their settings, but for those that the operator has given the mirror. After a
// reversal each side has its own.
func (w *world) compareSettings(c comparison, _ loss.Row) {
	for _, name := range w.topicsOf(c) {
		w.compareRetention(c, name)
		w.compareDurability(c, name)
	}
	if w.sides == nil || !c.replaces() || c.way() == loss.Reversal || w.sides.reversed || c.mayLag() || !c.knows(loss.KindSetting) {
		return
	}
	before, after := c.before[c.was], c.after[c.is]
	for name := range before.Items[loss.KindSetting] {
		i := item{loss.KindSetting, name}
		topic, setting, _ := strings.Cut(name, ": ")
		overridden := len(w.sides.overrides) > 0 && slices.Contains(retentionNames(), setting) // together they are its own retention
		if after.state(i) != before.state(i) && after.topics[topic] != nil && !overridden && !names(c.told, i.kind, name) && !c.namesTopic(c.told, topic) {
			w.report(kindCarried, "%s has %s as %s instead of %s; the account is: %s", c, i, after.state(i), before.state(i), describe(c.told))
		}
	}
}

// compareOpen checks that the account has each transaction that clients have had to leave open, and that none is open where they arrive.
func (w *world) compareOpen(c comparison, row loss.Row) {
	if !c.replaces() {
		return
	}
	for name, first := range c.before[c.was].Items[row.Kind] {
		topic := name[:strings.LastIndex(name, "-")]
		told := admitsUnknown(c.told) || c.namesTopic(c.told, topic) || slices.ContainsFunc(c.told, func(e loss.Entry) bool {
			if e.Kind == loss.KindPartition && e.Name == name && e.Records != nil { // a tail that begins later does not name it
				from, _ := e.Records.From.Value()
				offset, _ := strconv.ParseInt(first, 10, 64)
				return from <= offset
			}
			return e.Kind == row.Kind && (e.Name == name || e.Name == topic) || e.Kind == loss.KindPartition && e.Name == name
		})
		// The old side of a way back may have an open transaction of its own at that offset.
		own := !c.follows && c.was != c.is && c.before[c.is].Items[row.Kind][name] == first && names(c.told, row.Kind, topic)
		switch {
		case !c.includes(topic):
		case c.after[c.is].Items[row.Kind][name] == first && !own && !c.namesTopic(c.told, topic):
			w.report(kindStable, "%s still has the open transaction at offset %s of %s", c, first, name)
		case !told && (c.rewinds || c.after[c.was].Items[row.Kind][name] == first): // otherwise it has ended in time
			w.report(kindAccount, "%s lacks the open transaction at offset %s of %s, and the account is: %s", c, first, name, describe(c.told))
		}
	}
}

// compareQueues checks that a queue skips no record that was waiting. It may repeat some.
func (w *world) compareQueues(c comparison, row loss.Row) {
	if !c.knows(row.Kind) {
		return
	}
	before, after := c.before[c.was], c.after[c.is]
	for key := range before.queues {
		if !slices.Contains(w.topicsOf(c), key.topic) || c.namesTopic(c.told, key.topic) || after.topics[key.topic].log(int(key.partition)) == nil {
			continue
		}
		waiting, stays := before.waiting(key), after.waiting(key)
		if c.was == c.other { // the queue has gone on where the clients are
			theirs := c.before[c.from].waiting(key)
			maps.DeleteFunc(waiting, func(_ string, r *heldRecord) bool { return theirs[r.identity()] == nil })
		}
		// A way back does not repeat the jobs that a queue has finished at the old side.
		if old := c.before[c.is]; c.was != c.is && !c.follows && w.sides != nil && w.sides.wentOn[key] == c.is {
			maps.DeleteFunc(waiting, func(id string, r *heldRecord) bool {
				return old.topics[key.topic].log(int(key.partition)).has(r) && old.waiting(key)[id] == nil
			})
		}
		maps.DeleteFunc(waiting, func(id string, r *heldRecord) bool {
			return stays[id] != nil || !after.topics[key.topic].log(int(key.partition)).has(r) // compareLogs judges the latter
		})
		is, exists := after.queues[key]
		what := fmt.Sprintf("%s has the queue %v at %d (%t) instead of %d, which skips %d records", c, key, is, exists, before.queues[key], len(waiting))
		switch {
		case len(waiting) == 0 && (exists || c.was == c.other):
		case names(c.told, row.Kind, key.group) || names(c.told, loss.KindGroup, key.group):
			if c.replaces() && !exists && w.carries(c.audit, row) && !w.sides.abandoned[key.topic] {
				w.report(kindCarried, "%s; the account is: %s", what, describe(c.told))
			}
		case !c.mayLag() && !c.finishedEarlier():
			w.report(kindAccount, "%s, and the account is: %s", what, describe(c.told))
		}
	}
}

// waiting returns the records that a queue has yet to deliver, by identity. One without a position begins at the end.
func (h *holdings) waiting(key groupPartition) map[string]*heldRecord {
	all := map[string]*heldRecord{}
	start, exists := h.queues[key]
	if l := h.topics[key.topic].log(int(key.partition)); l != nil && exists {
		for _, r := range l.records {
			if r.Offset >= start {
				all[r.identity()] = r
			}
		}
	}
	return all
}

// changeItems runs f, which changes a side without faults, and notes what it has done. It reports whether anything has changed.
func (w *world) changeItems(s *site, kind string, f func()) bool {
	before := w.mustReadHoldings(s)
	f()
	time.Sleep(100 * w.latency()) // for all nodes to have it
	after, changed := w.mustReadHoldings(s), false
	for _, names := range []map[string]string{before.Items[kind], after.Items[kind]} {
		for name := range names {
			i := item{kind, name}
			if before.state(i) == after.state(i) {
				continue
			}
			changed = true
			if s != w.site {
				w.sides.own[i], w.sides.apart[i] = true, true
			}
			if after.Has(kind, name) {
				delete(w.sides.revoked, i)
			} else if i.isRight() {
				w.sides.removed[i] = true
				w.sides.revoked[i] = w.sides.revoked[i] || s == w.site && (w.mirror == nil || w.mirror.state != notCreated)
			}
		}
	}
	for key, start := range after.queues {
		if was, had := before.queues[key]; !had || was != start {
			w.sides.wentOn[key] = s
		}
	}
	return changed || !maps.Equal(before.queues, after.queues)
}

// checkRevoked checks that no revoked right is in force where clients are, unless the last command's account has named it.
func (w *world) checkRevoked(last *audit) {
	h := w.mustReadHoldings(w.site)
	for i, revoked := range w.sides.revoked {
		if !revoked || !h.Has(i.kind, i.name) {
			continue
		}
		if !names(last.told, i.kind, i.name) {
			w.report(kindRevoked, "after %s, %s is in force again, and the account is: %s", last.name, i, describe(last.told))
		}
		delete(w.sides.revoked, i)
	}
}

// removedRights returns the consent for the rights that were taken away, and that only the side without clients still gives. No other
// exception about a user or a member has a cause.
func (w *world) removedRights(a *audit) (consent loss.Consent) {
	for i := range w.sides.removed {
		if a.other != nil && !a.before[a.from].Has(i.kind, i.name) && a.before[a.other].Has(i.kind, i.name) {
			consent = append(consent, i.kind+":"+i.name)
		}
	}
	return consent
}
