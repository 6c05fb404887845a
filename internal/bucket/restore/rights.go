package restore

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// changesIn returns how the restored point differs from a later one, which may be nil, in the rows of the inventory that it carries.
// Going back is a restore's purpose, so all of that is expected.
func (q *sequel) changesIn(p *point.Point) (account loss.Account) {
	if p == nil {
		return nil
	}
	later, errLater := p.WithSecrets(q.secret)
	restored, errRestored := q.restored.WithSecrets(q.secret)
	const unknown = ", so it is unknown which were deleted or changed after the restore point"
	switch {
	case q.restored.UsersLeftOut: // plan.account says that all are lost
		later = p.Image
	case errLater != nil || errRestored != nil:
		later, restored = p.Image, q.restored.Image
		account.Expect(loss.KindUser, "*", "the users cannot be decrypted"+unknown)
	case p.UsersLeftOut:
		restored = q.restored.Image
		account.Expect(loss.KindUser, "*", "later restore points leave the users out"+unknown)
	}
	was, is := later.Holdings(), restored.Holdings()
	side := loss.Side{Intent: loss.Intent{loss.Anything: ""}}
	for _, row := range loss.Inventory() {
		for _, name := range slices.Sorted(maps.Keys(was.Items[row.Kind])) {
			side.Before.Rights = append(side.Before.Rights, loss.Right{Kind: row.Kind, Name: name})
			if row.Kind == loss.KindUser && is.Has(row.Kind, name) && was.Items[loss.KindPassword][name] != is.Items[loss.KindPassword][name] {
				account.Expect(row.Kind, name, "its password was changed after the restore point, which has the earlier one")
			} else if earlier, exists := is.Items[row.Kind][name]; exists && earlier != was.Items[row.Kind][name] {
				account.Expect(row.Kind, name, "it was changed after the restore point, which has %.100q", earlier)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(is.Items[row.Kind])) {
			if row.Fates[loss.RestorePoint].Carried || was.Has(row.Kind, name) {
				side.After.Rights = append(side.After.Rights, loss.Right{Kind: row.Kind, Name: name})
			}
		}
	}
	return slices.Concat(account, loss.Of(time.Time{}, side), changedSettings(q.restored, p))
}

// changedSettings returns the topics' own settings that differ in a later point. One that only repeats the other's default does not.
func changedSettings(restored, later *point.Point) (account loss.Account) {
	for _, t := range restored.Image.Topics.Sorted() {
		if later.Image.Topics.ByID(t.ID) == nil {
			continue
		}
		topic := meta.Resource{Type: meta.TopicResource, Name: t.Name}
		was, is := restored.Image.Configs.Of(topic), later.Image.Configs.Of(topic)
		for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))))) {
			if from, to := valueIn(restored, t, name), valueIn(later, t, name); from != to && !isNodeSpecific(name) {
				account.Expect(loss.KindSetting, t.Name+": "+name, "it was changed to %.100s after the restore point, which has %.100s", to, from)
			}
		}
	}
	return account
}

// valueIn returns a topic's setting in a point, which has only some of the static defaults.
func valueIn(p *point.Point, t *meta.Topic, name string) string {
	if e, known := p.Image.TopicLayers(t, model.NoNode, p.Defaults).TopicSetting(name); known && e.Source != settings.FromDefault {
		return e.Value
	}
	return "the default"
}

// leftBehind returns what the point has of the inventory, and the cluster will not.
func (p *plan) leftBehind(cluster *meta.Image) loss.Account {
	after, err := controller.AfterRestoring(cluster, slices.Concat(p.settingsAndAccess()...))
	if err != nil { // the restore will fail with it
		after = cluster
	}
	account := loss.LeftBehind("", p.image.Holdings(), after.Holdings())
	for i, e := range account {
		if e.Kind == loss.KindDeletedTopic { // scripts know a restore's deleted topics by that kind
			account[i].Kind, account[i].Reason = loss.KindTopic, "it had been deleted, and is restored only if --at is before its deletion"
		}
	}
	return account
}
