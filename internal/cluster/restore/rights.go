package restore

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// rights returns how the restored point differs from the folder's last point in the rows of the inventory that it carries. Going
// back is a restore's purpose, so all of that is expected.
func (q *sequel) rights() (account loss.Account) {
	if q.later == nil {
		return nil
	}
	later, errLater := q.later.WithSecrets(q.secret)
	restored, errRestored := q.restored.WithSecrets(q.secret)
	if errLater != nil || errRestored != nil {
		later, restored = q.later.Image, q.restored.Image
		account.Expect(loss.KindUser, "*", "the users cannot be decrypted, so it is unknown which were deleted or changed after the restore point")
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
	return append(account, loss.Of(time.Time{}, side)...)
}

// leftBehind returns what the point has of the inventory, and the cluster will not.
func (p *plan) leftBehind(cluster *meta.Image) loss.Account {
	after, err := controller.AfterRestoring(cluster, slices.Concat(p.settingsAndAccess()...))
	if err != nil { // the restore will fail with it
		after = cluster
	}
	account := loss.LeftBehind("", p.image.Holdings(), after.Holdings())
	for i, e := range account {
		if e.Kind == loss.KindDeletedTopic { // as since release 0.6
			account[i].Kind, account[i].Reason = loss.KindTopic, "it had been deleted, and is restored only if --at is before its deletion"
		}
	}
	return account
}
