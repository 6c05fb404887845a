package restore

import (
	"context"
	"slices"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// withSuccessors adds to an account what the successors of the restored point's cluster have changed. A successor was restored from
// that cluster, and has taken it over or has a later point. own is this cluster's folder. Another folder never stops a restore.
func (q *sequel) withSuccessors(ctx context.Context, store objstore.Store, own string, account loss.Account) loss.Account {
	folder := q.restored.Folder
	owners, _, _ := tiering.Owners(ctx, store, folder)
	ids, err := store.Folders(ctx, "")
	if err != nil {
		account.Expect(kindFolder, "*", "the folders cannot be listed, so it is unknown whether another cluster has gone on from this one")
	}
	var successors []*point.Point
	for _, id := range slices.Compact(slices.Sorted(slices.Values(append(ids, owners...)))) {
		if id == own || id == folder || !isFolder(id) {
			continue
		}
		p, err := readNewest(ctx, store, id)
		if p == nil && (err != nil || slices.Contains(owners, id)) {
			account.Expect(kindFolder, id, "its cluster may have gone on from this one, but its newest restore point cannot be read here, "+
				"so what it has changed or revoked is unknown")
		} else if p != nil && sourceIn(p.Image.Bucket.Sources, folder).ID != "" && (slices.Contains(owners, id) || p.Time >= q.last.Time) {
			successors = append(successors, p)
		}
	}
	named := make(map[[3]string]bool)
	for _, e := range account {
		named[[3]string{e.Kind, e.Name, e.Reason}] = true
	}
	for _, p := range successors {
		if slices.ContainsFunc(successors, func(next *point.Point) bool { return sourceIn(next.Image.Bucket.Sources, p.Folder).Owned }) {
			continue
		}
		account.Expect(kindFolder, p.Folder, "its cluster has gone on from this one until at least %s, and its records and changes are not restored",
			formatTime(p.Time)).Uncounted()
		for _, e := range q.changesIn(p) {
			if key := [3]string{e.Kind, e.Name, e.Reason}; !named[key] {
				e.Side, named[key] = "folder "+p.Folder, true
				account = append(account, e)
			}
		}
	}
	return account
}

// readNewest returns a folder's last restore point, or nil if it has none.
func readNewest(ctx context.Context, store objstore.Store, folder string) (*point.Point, error) {
	c, err := point.List(ctx, store, folder)
	if err != nil || lastPoint(c).Key == "" {
		return nil, err
	}
	return point.Read(ctx, store, lastPoint(c).Key)
}
