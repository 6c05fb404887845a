package modeltest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// sides is the model of a scenario in which clusters differ: each has its own defaults, topic settings and rights. It knows no
// content. The audit of each command compares what clients read.
//
// Clients work only while all nodes run, and use w.site. The other scenarios cover faults under clients.
type sides struct {
	erased map[erasure]int64 // the greatest offset of a DeleteRecords
	// revoked has the rights that the operator has revoked where clients were, and has neither granted again nor seen in an account.
	// removed has all that either side has ever taken away.
	revoked, removed map[item]bool
	// own has the items that the operator has changed where clients are not, since they last moved. apart has all that ever were,
	// of which each side may keep its own value.
	own, apart map[item]bool
	// newPassword has the users whose password was set on one side alone. No reading shows that, but an account names it.
	newPassword map[item]bool
	// wentOn has the side at which each queue has last moved.
	wentOn map[groupPartition]*site
	// overrides has the mirror's --set, and reversed is set once the mirror has changed its direction.
	overrides map[string]string
	reversed  bool
	// hasSchemas is set once a registry was written to, and twoRegistries if that has happened where clients were not.
	hasSchemas, twoRegistries bool
	// openUntil is when the last transaction that was left open has timed out.
	openUntil time.Time
	// abandoned has the topics that the operator has left out of a way back, and deleted. The mirror does not copy them again.
	abandoned map[string]bool
	// returned has the ids of the topics that clients have gone back to. Their copies are made anew, and have other ids.
	returned map[[16]byte]bool
	// narrow is set if the operator has told the mirror to copy only the rights on its topics.
	narrow bool
	// slow is set if the mirror has a rate limit.
	slow bool
	// compacted is set if the operator has given a topic, or the source's defaults, a policy with compaction.
	compacted bool
	// transactions has those since the last command, unless one of their topics was deleted.
	transactions []sideTransaction
}

type erasure struct {
	topic     [16]byte
	partition int32
}

// Values of the cluster's parameter sides.
const (
	changingSides = iota + 1
	routineOnly   // two clusters, and no command after the mirror's creation
	restoringSide // one cluster, with an object store
)

const (
	// steadyTopic keeps its records, and is never deleted.
	steadyTopic = "steady"
	// sidesInterval is the mirror's interval, and settingsLagMax how long it takes to copy settings and rights.
	sidesInterval  = 200 * time.Millisecond
	settingsLagMax = 12 * sidesInterval
	// inherited as a setting's value leaves it to the cluster's default.
	inherited = -2
)

func (w *world) beginSides() {
	w.sides = &sides{
		erased: map[erasure]int64{}, revoked: map[item]bool{}, removed: map[item]bool{}, own: map[item]bool{}, apart: map[item]bool{},
		newPassword: map[item]bool{}, wentOn: map[groupPartition]*site{},
		abandoned: map[string]bool{}, returned: map[[16]byte]bool{},
	}
	if w.cluster["sides"] != restoringSide {
		w.beginMirrored()
	}
	w.createOn(w.site, steadyTopic, 1, map[string]*string{"retention.ms": new("-1"), "retention.bytes": new("-1")})
	w.produceTo(steadyTopic, arguments{"records": 1})
}

// side returns the cluster that clients use, or with side=1 the other one, if there is one.
func (w *world) side(a arguments) *site {
	if a["side"] == 1 && w.mirror != nil {
		return w.mirror.standby
	}
	return w.site
}

func sideTopic(a arguments) string { return fmt.Sprint("topic-", a["topic"]) }

// asAdmin is asClient for administrative requests.
func (w *world) asAdmin(s *site, what string, f func(context.Context, *kadm.Client) error) {
	w.asClient(s, what, func(ctx context.Context, c *kgo.Client) error { return f(ctx, kadm.NewClient(c)) })
}

// partitionsOf counts a topic's partitions in a cluster without faults.
func (w *world) partitionsOf(s *site, name string) (count int) {
	w.at(s, func() {
		if t := findTopic(w.awaitInSync(), name); t != nil {
			count = len(t.Partitions)
		}
	})
	return count
}

// retentionSettings returns the topic settings that an operation names, without those that are inherited.
func retentionSettings(a arguments) map[string]string {
	values := map[string]string{}
	for parameter, name := range map[string]string{"retention-ms": "retention.ms", "retention-bytes": "retention.bytes"} {
		if a[parameter] != inherited {
			values[name] = strconv.Itoa(a[parameter])
		}
	}
	if a["policy"] != inherited {
		values["cleanup.policy"] = []string{"delete", "compact", "compact,delete"}[a["policy"]]
	}
	return values
}

// setDefaults restarts a cluster with other defaults in its nodes' files.
func (w *world) setDefaults(a arguments) bool {
	w.sides.compacted = w.sides.compacted || w.side(a) == w.site && a["policy"] > policyDelete
	w.at(w.side(a), func() {
		w.takeDown(w.nodes[0], cleanStop, true)
		w.useDefaults(a)
		w.restartWith(w.store)
	})
	w.awaitSettings()
	return true
}

func (w *world) useDefaults(a arguments) {
	w.defaults = map[string]any{}
	for name, value := range retentionSettings(a) {
		w.defaults["log."+name] = value
	}
}

// awaitSettings waits until a mirror has its source's settings and rights, so that a command finds none of them under way.
func (w *world) awaitSettings() {
	if w.following() && w.cluster["sides"] == changingSides {
		time.Sleep(settingsLagMax)
	}
}

func (w *world) createOn(s *site, name string, partitions int32, settings map[string]*string) {
	settings["segment.ms"] = new("100")
	w.asAdmin(s, "create "+name, func(ctx context.Context, c *kadm.Client) error {
		_, err := c.CreateTopic(ctx, partitions, -1, settings, name)
		return err
	})
}

// createSideTopic creates a topic or, if it exists, replaces its settings. With side=1 that happens at a former source.
func (w *world) createSideTopic(a arguments) bool {
	s, name, settings := w.side(a), sideTopic(a), map[string]*string{"segment.ms": new("100")}
	for setting, value := range w.addDurability(retentionSettings(a), a) {
		settings[setting] = &value
	}
	w.sides.compacted = w.sides.compacted || s == w.site && a["policy"] > policyDelete
	switch exists := w.partitionsOf(s, name) > 0; {
	case s != w.site && (w.mirror.state != switched || !exists):
		return false
	case !exists:
		w.createOn(s, name, int32(a["partitions"]), settings)
		return true
	}
	var changes []kadm.AlterConfig
	for _, setting := range []string{"retention.ms", "retention.bytes", "cleanup.policy", "min.insync.replicas", "unclean.leader.election.enable"} {
		change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: setting}
		if settings[setting] != nil {
			change.Op, change.Value = kadm.SetConfig, settings[setting]
		}
		changes = append(changes, change)
	}
	w.asAdmin(s, "change "+name, func(ctx context.Context, c *kadm.Client) error {
		_, err := c.AlterTopicConfigs(ctx, changes, name) // a cluster with a store may refuse compaction
		return err
	})
	time.Sleep(staleMax)
	w.awaitSettings()
	return true
}

func (w *world) growSideTopic(a arguments) bool {
	if count := w.partitionsOf(w.site, sideTopic(a)); count == 0 || count > 2 {
		return false
	}
	w.asAdmin(w.site, "add a partition", func(ctx context.Context, c *kadm.Client) error {
		added, err := c.CreatePartitions(ctx, 1, sideTopic(a))
		return errors.Join(err, added.Error())
	})
	return true
}

// deleteSideTopic deletes a topic. With again-ms above -1 it is created anew after that time.
func (w *world) deleteSideTopic(a arguments) bool {
	if w.partitionsOf(w.site, sideTopic(a)) == 0 {
		return false
	}
	w.deleteOn(w.site, sideTopic(a))
	w.sides.transactions = slices.DeleteFunc(w.sides.transactions, func(t sideTransaction) bool { return slices.Contains(t.topics, sideTopic(a)) })
	if a["again-ms"] >= 0 {
		time.Sleep(a.duration("again-ms"))
		w.createOn(w.site, sideTopic(a), 1, map[string]*string{})
		w.produceTo(sideTopic(a), arguments{"records": 2})
	}
	return true
}

func (w *world) deleteOn(s *site, name string) {
	w.asAdmin(s, "delete "+name, func(ctx context.Context, c *kadm.Client) error {
		_, err := c.DeleteTopic(ctx, name)
		return err
	})
}

// writeToSide writes some batches to each partition of a topic, a segment each.
func (w *world) writeToSide(a arguments) bool {
	if w.partitionsOf(w.site, sideTopic(a)) == 0 {
		return false
	}
	w.produceTo(sideTopic(a), a)
	return true
}

func (w *world) produceTo(name string, a arguments) {
	for range a["records"] {
		w.must("write to "+name, func() error {
			listed, err := w.metadata(w.anyNode())
			if err != nil {
				return err
			}
			t := findTopic(listed.Topics, name)
			if t == nil {
				return errTopicDeleted
			}
			for _, p := range t.Partitions {
				err = cmp.Or(err, w.produceOne(name, p, a["bytes"]))
			}
			return err
		})
		time.Sleep(150 * time.Millisecond)
	}
}

func (w *world) produceOne(name string, p kmsg.MetadataResponseTopicPartition, padding int) error {
	n, builder := w.nextNumber(), record.NewBuilder(record.BuildOptions{})
	builder.Append(model.TimestampOf(time.Now()), fmt.Append(nil, "key-", n%5), fmt.Append(nil, n, strings.Repeat(".", padding)))
	resp, err := ask[*kmsg.ProduceResponse](w, w.node(max(int(p.Leader), 1)), 11, &kmsg.ProduceRequest{
		Acks: -1, TimeoutMillis: requestTimeoutMillis, Topics: []kmsg.ProduceRequestTopic{{
			Topic: name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Partition, Records: builder.Build()}},
		}},
	})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// atEnds calls f with the offsets that lie some records before the ends of a topic's partitions, if it exists.
func (w *world) atEnds(a arguments, f func(context.Context, *kadm.Client, kadm.Offsets) error) bool {
	if w.partitionsOf(w.site, sideTopic(a)) == 0 {
		return false
	}
	w.asAdmin(w.site, "use the ends of "+sideTopic(a), func(ctx context.Context, c *kadm.Client) error {
		ends, err := c.ListEndOffsets(ctx, sideTopic(a))
		if err = errors.Join(err, ends.Error()); err != nil {
			return err
		}
		var offsets kadm.Offsets
		ends.Each(func(end kadm.ListedOffset) {
			offsets.AddOffset(end.Topic, end.Partition, max(end.Offset-int64(a["back"]), 0), -1)
		})
		return f(ctx, c, offsets)
	})
	return true
}

func (w *world) commitOnSide(a arguments) bool {
	return w.atEnds(a, func(ctx context.Context, c *kadm.Client, offsets kadm.Offsets) error {
		return c.CommitAllOffsets(ctx, fmt.Sprint("readers-", a["group"]), offsets)
	})
}

// erase sends DeleteRecords, which a compacted topic refuses.
func (w *world) erase(a arguments) bool {
	return w.atEnds(a, func(ctx context.Context, c *kadm.Client, offsets kadm.Offsets) error {
		topics, err := c.ListTopics(ctx, sideTopic(a))
		if err != nil {
			return err
		}
		deleted, err := c.DeleteRecords(ctx, offsets)
		deleted.Each(func(d kadm.DeleteRecordsResponse) {
			if key := (erasure{topics[d.Topic].ID, d.Partition}); d.Err == nil {
				w.sides.erased[key] = max(w.sides.erased[key], offsets[d.Topic][d.Partition].At)
			} else if !errors.Is(d.Err, kerr.PolicyViolation) {
				err = d.Err
			}
		})
		return err
	})
}

// grant lets a user read a topic, on either side. With revoke=1 it takes a right away that the side has.
func (w *world) grant(a arguments) bool {
	put := arguments{"side": a["side"], "item": a["user"], "topic": a["topic"], "value": 1 - a["revoke"]}
	if a["revoke"] == 1 {
		held := slices.Sorted(maps.Keys(w.mustReadHoldings(w.side(a)).Items[loss.KindACL]))
		if len(held) == 0 {
			return false
		}
		acl := held[a["user"]%len(held)]
		put["item"], put["topic"] = int(acl[strings.Index(acl, userPrefix)+len(userPrefix)]-'0'), int(acl[len(acl)-1]-'0')
	}
	return w.putItem(loss.Row{Kind: loss.KindACL}, put)
}

// restartSide stops or kills one node of a cluster or all, and starts them after down-ms.
func (w *world) restartSide(a arguments) bool {
	w.at(w.side(a), func() {
		w.takeDown(w.target(a), a["stop"], a["all"] == 1)
		time.Sleep(a.duration("down-ms"))
		w.heal()
		w.awaitInSync()
	})
	return true
}
