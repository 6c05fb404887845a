package backup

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

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// This file computes the account of a restore, which compares the backup with what the cluster will keep of it. A restore
// overwrites nothing, and the backup stays, so every loss is expected.

const (
	offsetsRetention = "offsets.retention.minutes"
	// nodeSettingTimeout keeps a node that is down from holding up the command.
	nodeSettingTimeout = 5 * time.Second
)

// nodeSettings has the broker settings of each node that tells them to this user.
type nodeSettings []map[string]string

func readNodeSettings(ctx context.Context, c *client.Cluster) (all nodeSettings) {
	ctx, cancel := context.WithTimeout(ctx, nodeSettingTimeout)
	defer cancel()
	brokers, err := c.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	nodes, _ := c.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...) // it has the nodes that have responded
	for _, node := range nodes {
		values := map[string]string{}
		for _, setting := range node.Configs {
			if setting.Value != nil {
				values[setting.Key] = *setting.Value
			}
		}
		all = append(all, values)
	}
	return all
}

// bounds returns the least and the greatest value of a numeric setting, or else 0.
func (nodes nodeSettings) bounds(name string) (least, most int64) {
	for _, values := range nodes {
		if n, err := strconv.ParseInt(values[name], 10, 64); err == nil {
			least, most = min(cmp.Or(least, n), n), max(most, n)
		}
	}
	return least, most
}

// leastDefaults returns the defaults of topics that keep the least. The response to CreateTopics has those of only one node.
func (nodes nodeSettings) leastDefaults() map[string]string {
	least := map[string]string{}
	for _, values := range nodes {
		for _, name := range loss.Settings() {
			if e, _ := (settings.Layers{Static: values}).TopicSetting(name); e.Source != settings.FromDefault {
				loss.Lower(least, name, e.Value)
			}
		}
	}
	return least
}

// logShape is what the records of a partition tell about its restored log. Retention deletes only whole segments.
type logShape struct {
	bytes   int64 // before compression
	keyless int64 // records
	// first is the timestamp of the first record, and firstSegment the newest one in the first segment.
	first, firstSegment model.Timestamp
	rolled              bool
}

func (l *logShape) add(r record.Record, segmentBytes, segmentMillis int64) {
	if l.bytes == 0 {
		l.first = r.Timestamp
	} else if l.bytes >= segmentBytes || int64(r.Timestamp-l.first) > segmentMillis {
		l.rolled = true
	}
	if !l.rolled {
		l.firstSegment = max(l.firstSegment, r.Timestamp)
	}
	l.bytes += int64(r.Size)
	if r.Key == nil {
		l.keyless++
	}
}

// account needs the checks of the cluster and of the files.
func (r *restorer) account(ctx context.Context, m archive.Manifest) loss.Account {
	nodes := readNodeSettings(ctx, r.cluster)
	least := nodes.leastDefaults()
	for _, t := range r.targets {
		t.leastDefaults = least
	}
	_, millis := nodes.bounds("log.retention.check.interval.ms")
	interval := cmp.Or(time.Duration(min(millis, 1<<40))*time.Millisecond, loss.CheckInterval)
	account := recordsAccount(r.targets, time.Now(), interval)
	if len(r.commitsByGroup()) > 0 {
		here, _ := nodes.bounds(offsetsRetention)
		account = append(account, offsetsAccount(m.OffsetsRetentionMinutes, here)...)
	}
	if m.Schemas != nil && m.Schemas.Versions > 0 && r.schemas == nil && len(r.targets) > 0 {
		account.Expect("schema", "*", "they are not restored, so records that use one need a registry that has it")
	}
	return slices.Concat(account, rightsAccount(r.access), r.lostDenials(ctx))
}

// lostDenials returns a notice for each DENY ACL that covers a renamed topic's saved name, unless an equal one covers the new name.
func (r *restorer) lostDenials(ctx context.Context) (account loss.Account) {
	if len(r.renames) == 0 {
		return nil
	}
	all, err := allACLs(ctx, r.cluster)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		account.Expect(loss.KindACL, loss.All, "it is unknown which of them deny access only under the saved names (%.200v)", err)
	}
	all = append(all, r.access.ACLs...)
	for _, t := range r.targets {
		denials := acl.Filter{Type: acl.Topic, Name: &t.savedName, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.Deny}
		for _, b := range all {
			old := b.ACL()
			equal := acl.Filter{
				Type: acl.Topic, Name: &t.Name, Pattern: acl.Match, Operation: old.Operation, Permission: acl.Deny, Principal: &old.Principal, Host: &old.Host,
			}
			if denials.Matches(old) && !slices.ContainsFunc(all, func(other access.Binding) bool { return equal.Matches(other.ACL()) }) {
				account.Expect(loss.KindACL, old.String(), "it does not cover %s; chronik acl create --deny adds one that does", t.Name)
			}
		}
	}
	return account.AsNotices()
}

// recordsAccount returns what the next retention check will delete, and as Later what may go within an hour.
func recordsAccount(targets []*target, now time.Time, checkInterval time.Duration) loss.Account {
	account := loss.Of(now.Add(checkInterval), sideOf(targets, now, true))
	for i, e := range account {
		if e.When == loss.AtNextCheck && strings.HasSuffix(e.Reason, "instead of unknown") { // it may have been the same
			account[i].When = loss.Later
		}
	}
	account = loss.WithLater(account, loss.Of(now.Add(max(checkInterval, time.Hour)), sideOf(targets, now, false)))
	for _, t := range targets {
		var keyless int64
		for _, l := range t.shapes {
			keyless += l.keyless
		}
		if _, after := t.settingsForAccount(); keyless > 0 && model.CleanupPolicy(after["cleanup.policy"]).Compacts() {
			account.Expect(loss.KindRetention, t.Name, "compaction removes the records without a key; -c cleanup.policy=delete keeps them").
				Offsets = new(loss.Exactly(keyless))
		}
	}
	if slices.ContainsFunc(targets, func(t *target) bool { return t.Inherited == nil && summaryOf(t.Topic).Records > 0 }) {
		account.Expect(loss.KindRetention, "*", "this cluster may keep less, since the backup is too old to have its cluster's defaults").Uncounted()
	}
	return account
}

// sideOf describes the logs at their largest and oldest, or with certain by what retention is sure to find beyond one segment.
// A group's offset changes its number but not its record, and does not count.
func sideOf(targets []*target, now time.Time, certain bool) loss.Side {
	side := loss.NewSide("", loss.Intent{loss.Anything: ""})
	side.Stored = true
	for _, t := range targets {
		var logs []loss.Partition
		for n, p := range t.Partitions {
			oldest, bytes := p.OldestTimestamp, max(p.Bytes, t.shapes[n].bytes)
			if certain {
				if codec := t.effective["compression.type"]; codec.MaybeValue() != "uncompressed" {
					bytes = p.Bytes
				}
				oldest, bytes = int64(t.shapes[n].firstSegment), max(bytes-t.limit("segment.bytes"), 0)
			}
			log := loss.Partition{Start: loss.Exactly(0), End: loss.Exactly(p.Records), Oldest: now, Bytes: loss.Exactly(bytes)}
			if p.OldestTimestamp >= 0 {
				log.Oldest = time.UnixMilli(oldest)
			}
			logs = append(logs, log)
		}
		before, after := t.settingsForAccount()
		side.AddTopic(t.Name, loss.Topic{Settings: before, Partitions: logs}, loss.Topic{Settings: after, Partitions: logs})
		for n, commits := range t.leftOut {
			for _, c := range commits {
				name := model.TopicPartition{Topic: t.Name, Partition: model.Partition(n)}
				side.AddOffset(c.Group, name, model.Offset(c.Offset), model.NoOffset)
			}
		}
	}
	return side
}

// settingsForAccount returns a topic's settings in the backup and after the restore. A limit that an old backup does not have
// counts only if records have reached it, but compaction by default always counts.
func (t *target) settingsForAccount() (before, after map[string]string) {
	after = map[string]string{}
	for _, name := range loss.Settings() {
		if setting, known := t.effective[name]; known {
			after[name] = setting.MaybeValue()
		}
		if _, own := t.Settings[name]; !own && t.leastDefaults[name] != "" {
			loss.Lower(after, name, t.leastDefaults[name])
		}
	}
	before = maps.Clone(after)
	if model.CleanupPolicy(after["cleanup.policy"]).Compacts() {
		delete(before, "cleanup.policy")
	}
	maps.Copy(before, t.Inherited)
	maps.Copy(before, t.saved)
	return before, after
}

// offsetsAccount compares the values of offsetsRetention in the backup and in the cluster. 0 is unknown.
func offsetsAccount(saved, here int64) (account loss.Account) {
	text := func(n int64) string {
		if n == 0 {
			return "unknown"
		}
		return strconv.FormatInt(n, 10)
	}
	if saved == 0 || here < saved {
		account.Expect(loss.KindGroup, "*", "the offsets of unused groups may expire earlier, since %s will be %s instead of %s",
			offsetsRetention, text(here), text(saved))
	}
	return account
}

// rightsAccount names the rights that a restore adds, since they may have been revoked on purpose.
func rightsAccount(added archive.Access) loss.Account {
	side := loss.NewSide("", loss.Intent{loss.Anything: ""})
	add := func(kind, name string) {
		side.After.Rights = append(side.After.Rights, loss.Right{Kind: kind, Name: name})
	}
	for _, user := range added.Users {
		add("user", user)
	}
	for _, group := range slices.Sorted(maps.Keys(added.Groups)) {
		for _, member := range slices.Sorted(maps.Keys(added.Groups[group])) {
			add("member", member+" of Group:"+group)
		}
	}
	for _, b := range added.ACLs {
		add(loss.KindACL, b.ACL().String())
	}
	for _, q := range added.Quotas {
		add(loss.KindQuota, fmt.Sprintf("%s of %s", q.Name, q.Entity))
	}
	return loss.Of(time.Time{}, side)
}

// keepingFlags returns the flags that keep the records which the next retention check would delete.
func keepingFlags(targets []*target, account loss.Account) (flags []string) {
	for _, e := range account {
		if e.When != loss.AtNextCheck {
			continue
		}
		setting, _, _ := strings.Cut(e.Reason, " ")
		value := "-1"
		if !strings.HasPrefix(setting, "retention.") {
			before, _ := targets[slices.IndexFunc(targets, func(t *target) bool { return t.Name == e.Name })].settingsForAccount()
			value = before[setting]
		}
		flags = append(flags, "-c "+setting+"="+value)
	}
	slices.Sort(flags)
	return slices.Compact(flags)
}

// confirm warns of records that have expired, and asks about the account. Without a terminal, only what the next retention
// check deletes needs consent, so that scripts go on working.
func (r *restorer) confirm(account loss.Account) error {
	for _, e := range loss.Of(time.Now(), sideOf(r.targets, time.Now(), false)) {
		if e.When == loss.AtNextCheck && strings.HasPrefix(e.Reason, "retention.ms") {
			r.env.Notef("Topic %s has records older than its retention.ms, which the cluster may delete at once; "+
				"-c retention.ms=-1 keeps them.", e.Name)
		}
	}
	switch flags := keepingFlags(r.targets, account); {
	case r.dryRun:
	case len(flags) > 0:
		return r.env.ConfirmLoss(account, "Restore, and lose records that "+strings.Join(flags, " ")+" would keep?")
	case account.NeedsQuestion() && cli.IsTerminal(r.env.In):
		return r.env.ConfirmLoss(account, "Restore with these losses?")
	}
	return nil
}
