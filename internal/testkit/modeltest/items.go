package modeltest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// This file has the operations item-KIND. Each gives the item with the number a["item"] the value a["value"], or with 0 removes it.

// userPrefix begins the principals of the scenario's rights. Those of a write fence are the mirror's own.
const userPrefix = "User:user-"

// bothSides is a value of the parameter side.
const bothSides = 2

// itemOperations returns an operation for each row of the inventory that no other one changes.
func itemOperations() (all []*operation) {
	for _, r := range loss.Inventory() {
		if s := subjectFor(r); s.put != nil {
			all = append(all, row(s.operation, 10, 1, func(w *world, a arguments) bool { return w.putItem(r, a) },
				shared("item", 0, 0, 1), oneOf("value", 1, 1, 2, 0), oneOf("side", 0, 0, 1, bothSides), oneOf("alone", 0, 0, 0, 1)))
		}
	}
	return all
}

// putItem changes an item on one side or both. With alone=1 the other side is down meanwhile.
func (w *world) putItem(r loss.Row, a arguments) (changed bool) {
	s, sites := subjectFor(r), []*site{w.side(a)}
	if a["side"] == bothSides && w.mirror != nil {
		sites = append(sites, w.mirror.standby)
	}
	for _, at := range sites {
		if s.ofClients && at != w.site && w.mirror.state != switched {
			continue
		}
		restart := func() {}
		if a["alone"] == 1 && w.mirror != nil {
			restart = w.stopOtherThan(at)
		}
		changed = w.changeItems(at, r.Kind, func() { w.putAt(at, s, a) }) || changed
		restart()
		w.sides.twoRegistries = w.sides.twoRegistries || r.Kind == loss.KindSchema && at != w.site
	}
	if changed {
		w.awaitSettings()
	}
	return changed
}

func (w *world) putAt(at *site, s subject, a arguments) {
	c, err := client.New(w.withLogin(w.operatorOptions(at.nodes...)))
	if err == nil {
		defer c.Close()
		ctx, cancel := context.WithTimeout(context.Background(), healthyTimeout)
		defer cancel()
		w.at(at, func() { err = s.put(w, ctx, c, a) })
	}
	if err != nil {
		w.fail(kindStuck, "%s fails at node %s: %v", s.operation, at.nodes[0], err)
	}
}

// stopOtherThan stops the other side, and returns the function that starts it and lets a mirror find its source again.
func (w *world) stopOtherThan(s *site) (restart func()) {
	other := w.site
	if s == other {
		other = w.mirror.standby
	}
	w.at(other, func() { w.takeDown(w.nodes[0], cleanStop, true) })
	return func() {
		w.at(other, func() {
			w.heal()
			w.awaitInSync()
		})
		w.awaitSettings()
	}
}

// itemValue returns one of two values, or nil for a removal.
func itemValue(a arguments, first, second string) *string {
	return []*string{nil, &first, &second}[a["value"]%3]
}

func itemName(prefix string, a arguments) string { return fmt.Sprint(prefix, a["item"]) }

func putConfig(ctx context.Context, c *client.Cluster, of kmsg.ConfigResourceType, resource, name string, value *string) error {
	return client.ConfigResources{Node: c, Type: of}.Alter(ctx, resource, map[string]*string{name: value})
}

func (w *world) putSetting(ctx context.Context, c *client.Cluster, a arguments) error {
	return putConfig(ctx, c, kmsg.ConfigResourceTypeTopic, steadyTopic, itemSetting, itemValue(a, "7200000", "9000000"))
}

func (w *world) putGroupSetting(ctx context.Context, c *client.Cluster, a arguments) error {
	return putConfig(ctx, c, kmsg.ConfigResourceTypeGroupConfig, itemName("queue-", a), "share.record.lock.duration.ms", itemValue(a, "20000", "40000"))
}

func (w *world) putMember(ctx context.Context, c *client.Cluster, a arguments) error {
	return putConfig(ctx, c, extension.PrincipalGroupResource, "team", itemName(userPrefix, a), itemValue(a, extension.MemberValue, extension.MemberValue))
}

func (w *world) putPolicy(ctx context.Context, c *client.Cluster, a arguments) error {
	return putConfig(ctx, c, extension.TopicPolicyResource, itemName("topic-", a), "partitions.total.max", itemValue(a, "100", "200"))
}

func (w *world) putSubscription(ctx context.Context, c *client.Cluster, a arguments) error {
	return putConfig(ctx, c, kmsg.ConfigResourceTypeClientMetrics, itemName("metrics-", a), "interval.ms", itemValue(a, "600000", "900000"))
}

func (w *world) putClusterSetting(ctx context.Context, c *client.Cluster, a arguments) error {
	name := []string{"max.connections", "max.connections.per.ip"}[a["item"]%2]
	return putConfig(ctx, c, kmsg.ConfigResourceTypeBroker, "", name, itemValue(a, "1000", "2000"))
}

// putACL lets a user read a topic.
func (w *world) putACL(ctx context.Context, c *client.Cluster, a arguments) (err error) {
	acl := kadm.NewACLs().Allow(itemName(userPrefix, a)).AllowHosts("*").Topics(sideTopic(a)).Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral)
	if a["value"] == 0 {
		_, err = c.DeleteACLs(ctx, acl)
	} else {
		_, err = c.CreateACLs(ctx, acl)
	}
	return err
}

// putUser sets a password of one mechanism, or removes all.
func (w *world) putUser(ctx context.Context, c *client.Cluster, a arguments) (err error) {
	name := itemName("user-", a)
	for i, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		var failure error
		if a["value"] == 0 {
			_, failure = c.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: name, Mechanism: mechanism}}, nil)
		} else if a["value"] == i+1 {
			_, failure = c.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: name, Mechanism: mechanism, Iterations: 4096, Password: "secret"}})
			if a["side"] != bothSides {
				w.sides.newPassword[item{loss.KindUser, name}] = true
			}
		}
		err = cmp.Or(err, failure)
	}
	return err
}

func (w *world) putQuota(ctx context.Context, c *client.Cluster, a arguments) error {
	_, err := c.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new(itemName("user-", a))}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(a["value"] << 20), Remove: a["value"] == 0}},
	}})
	return err
}

// putToken creates a token, or expires one.
func (w *world) putToken(ctx context.Context, c *client.Cluster, a arguments) error {
	if a["value"] > 0 {
		_, err := c.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
		return err
	}
	all, err := c.DescribeDelegationTokens(ctx)
	if len(all) > 0 {
		_, err = c.ExpireDelegationToken(ctx, all[0].HMAC, -time.Millisecond)
	}
	return err
}

// loginName is the user of the listener for logins, which only scenarios with delegation tokens have.
const loginName = "admin"

// loginSettings returns the settings of a node with that listener.
func loginSettings(id int) map[string]any {
	return map[string]any{
		"listeners":               "PLAINTEXT://" + inprocess.ClientAddress(id) + ",SASL_PLAINTEXT://" + inprocess.LoginAddress(id),
		"sasl.enabled.mechanisms": "PLAIN", "super.users": "User:ANONYMOUS;User:" + loginName,
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";`,
		"delegation.token.secret.key":                         strings.Repeat("secret", 8),
	}
}

// withLogin makes a client use the listener for logins, if there is one.
func (w *world) withLogin(o client.Options) client.Options {
	if w.cluster["logins"] == 0 {
		return o
	}
	for id := range inprocess.Machines {
		if i := slices.Index(o.Servers, inprocess.ClientAddress(id)); i >= 0 {
			o.Servers[i] = inprocess.LoginAddress(id)
		}
	}
	o.SASL = plain.Auth{User: loginName, Pass: "secret"}.AsMechanism()
	return o
}

// keptPrefix begins the names of deleted topics that are kept for longer than a scenario takes.
const keptPrefix = "kept-"

// putDeletedTopic creates a topic, and deletes it. With value=2 a mirror has time to copy the topic in between.
func (w *world) putDeletedTopic(ctx context.Context, c *client.Cluster, a arguments) error {
	const grace = "delete.topic.grace.ms"
	name := fmt.Sprint(keptPrefix, w.nextNumber())
	w.createOn(w.site, name, 1, map[string]*string{})
	if a["value"] == 2 {
		time.Sleep(settingsLagMax)
	}
	err := putConfig(ctx, c, kmsg.ConfigResourceTypeBroker, "", grace, new("36000000"))
	w.deleteOn(w.site, name)
	return errors.Join(err, putConfig(ctx, c, kmsg.ConfigResourceTypeBroker, "", grace, nil))
}

// putMirror creates or deletes a further mirror of the other side, which selects nothing. That side may be down, and a restored
// cluster has none.
func (w *world) putMirror(ctx context.Context, c *client.Cluster, a arguments) error {
	if w.mirror == nil {
		return nil
	}
	q := mirrorjob.Request{Mirror: itemName("further-", a), Delete: &mirrorjob.Delete{}}
	if a["value"] > 0 {
		q.Delete, q.Create = nil, &mirrorjob.Create{Spec: model.MirrorSpec{
			Source: []string{inprocess.ClientAddress((w.nodes[0].id + secondSite) % (2 * secondSite))},
			Topics: []string{"none"}, Groups: []string{"none"}, NoACLs: true, NoQuotas: true, NoSchemas: true, IntervalMs: 10_000,
		}}
	}
	_, err := mirrors.Client{Cluster: c}.Run(ctx, q)
	w.tracef("    mirror %s: %v", q.Mirror, err)
	return nil
}

// putSchema registers a version, or deletes the subject.
func (w *world) putSchema(_ context.Context, _ *client.Cluster, a arguments) error {
	w.sides.hasSchemas = true
	method, target, body := "DELETE", rest.SubjectPath(itemName("subject-", a)), any(nil)
	if a["value"] > 0 {
		method, target, body = "POST", target+"/versions", rest.Schema{Text: avroRecord("Item", w.nextNumber(), "id", "string")}
	}
	w.must("change a schema", func() error {
		_, _, err := callRegistry[any](w, w.anyNode(), method, target, body)
		return err
	})
	return nil
}

// putQueue leaves a queue a["value"] records of each partition to deliver, or deletes it.
func (w *world) putQueue(ctx context.Context, c *client.Cluster, a arguments) error {
	group := itemName("queue-", a)
	if a["value"] == 0 {
		_, err := c.DeleteGroups(ctx, group)
		return err
	}
	ends, err := c.ListEndOffsets(ctx, steadyTopic, sideTopic(a))
	if err != nil {
		return err
	}
	q := kmsg.AlterShareGroupOffsetsRequest{GroupID: group}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Err == nil {
			q.Topics = append(q.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{
				Topic:      end.Topic,
				Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: end.Partition, StartOffset: max(end.Offset-int64(a["value"]), 0)}},
			})
		}
	})
	resp, err := q.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// openMax is the timeout of a transaction that is left open.
const openMax = 8 * time.Second

// putOpen leaves a transaction open.
func (w *world) putOpen(context.Context, *client.Cluster, arguments) error {
	t := sideTransaction{key: "transaction-" + strconv.FormatUint(w.nextNumber(), 10), topics: []string{steadyTopic}}
	w.sides.transactions, w.sides.openUntil = append(w.sides.transactions, t), time.Now().Add(openMax+2*time.Second)
	err := w.tryAsClient(w.site, func(ctx context.Context, c *kgo.Client) error {
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		return c.ProduceSync(ctx, &kgo.Record{Topic: steadyTopic, Key: []byte(t.key), Value: []byte("open")}).FirstErr()
	}, kgo.TransactionalID(t.key), kgo.TransactionTimeout(openMax))
	w.tracef("    %s: %v", t.key, err) // a former source may be fenced
	return nil
}
