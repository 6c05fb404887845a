package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// offsetTranslator maps the saved group offsets of one partition to offsets in the restored partition. Restored records
// are numbered from 0 without gaps, so the new offset is the number of saved records below the old offset.
//
// For example, the backup has records at offsets 100, 101 and 105. The group offsets 100, 103 and 106 become 0, 2 and
// 3.
type offsetTranslator struct {
	commits []archive.Commit // sorted by offset; commits[:done] are translated
	done    int
	records int64 // the number of records seen so far
}

// newOffsetTranslator returns a translator that sorts and rewrites commits in place.
func newOffsetTranslator(commits []archive.Commit) *offsetTranslator {
	slices.SortStableFunc(commits, func(a, b archive.Commit) int { return cmp.Compare(a.Offset, b.Offset) })
	return &offsetTranslator{commits: commits}
}

// addRecord counts a saved record, and translates the group offsets up to its original offset. It must be called for
// each record, in order.
func (t *offsetTranslator) addRecord(offset int64) {
	for ; t.done < len(t.commits) && t.commits[t.done].Offset <= offset; t.done++ {
		t.commits[t.done].Offset = t.records
	}
	t.records++
}

// finish translates the group offsets that lie beyond the last record.
func (t *offsetTranslator) finish() { t.addRecord(math.MaxInt64) }

func listGroups(ctx context.Context, c *client.Cluster, timeout time.Duration) (groups kadm.ListedGroups, err error) {
	err = withRetries(ctx, timeout, func(ctx context.Context) (err error) {
		groups, err = c.ListGroups(ctx)
		return err
	})
	return groups, err
}

func offsetsOf(ctx context.Context, c *client.Cluster, group string) (kadm.OffsetResponses, error) {
	offsets, err := c.FetchOffsets(ctx, group)
	if err = cmp.Or(err, offsets.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("group %q: %w", group, err)
	}
	return offsets, nil
}

// commitsByGroup returns the offsets to commit, by group.
func (r *restorer) commitsByGroup() map[string]kadm.Offsets {
	groups := map[string]kadm.Offsets{}
	for _, t := range r.targets {
		for i, p := range t.Partitions {
			for _, c := range p.Commits {
				offsets := groups[c.Group]
				offsets.Add(kadm.Offset{Topic: t.Name, Partition: int32(i), At: c.Offset, LeaderEpoch: -1, Metadata: string(c.Metadata)})
				groups[c.Group] = offsets
			}
		}
	}
	return groups
}

// checkGroups fails if one of the groups is active, or already has an offset that the restore would overwrite.
func (r *restorer) checkGroups(ctx context.Context, wanted map[string]kadm.Offsets) error {
	if len(wanted) == 0 {
		return nil
	}
	groups, err := listGroups(ctx, r.cluster, r.env.Timeout())
	if err != nil {
		return fmt.Errorf("list groups: %w", err)
	}
	for _, g := range groups.Sorted() {
		if wanted[g.Group] == nil {
			continue
		}
		if g.ProtocolType == "share" || !slices.Contains([]string{"", "Empty", "Dead"}, g.State) {
			return fmt.Errorf("group %q is in use; stop its members, or restore with --no-groups", g.Group)
		}
		offsets, err := offsetsOf(ctx, r.cluster, g.Group)
		if err != nil {
			return err
		}
		for _, o := range offsets.Sorted() {
			if o.At >= 0 && wanted[g.Group][o.Topic] != nil {
				return fmt.Errorf("group %q has offsets for topic %s; delete them, or restore with --no-groups", g.Group, o.Topic)
			}
		}
	}
	return nil
}

// commitGroups commits the offsets of all groups. If a group fails, it prints the offsets that the group should have, and continues.
func (r *restorer) commitGroups(ctx context.Context) (failed error) {
	groups := r.commitsByGroup()
	inUse := r.checkGroups(ctx, groups) != nil // check again, because restoring the records may have taken hours
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		var err error
		if inUse {
			err = r.checkGroups(ctx, map[string]kadm.Offsets{group: groups[group]})
		}
		if err == nil {
			err = withRetries(ctx, r.env.Timeout(), func(ctx context.Context) error {
				return r.cluster.CommitAllOffsets(ctx, group, groups[group])
			})
		}
		if err == nil {
			continue
		}
		failed = cmp.Or(failed, fmt.Errorf("commit for group %q: %w", group, err))
		r.noteUncommitted(group, groups[group])
	}
	return failed
}

func (r *restorer) noteUncommitted(group string, offsets kadm.Offsets) {
	for _, o := range offsets.Sorted() {
		r.env.Notef("Not committed: group %q, topic %s, partition %d, offset %d", group, o.Topic, o.Partition, o.At)
	}
}
