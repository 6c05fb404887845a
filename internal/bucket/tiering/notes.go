package tiering

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// notesPause lets the partitions of one election share a listing.
const notesPause = 200 * time.Millisecond

// Note is an object whose key names damaged offsets of a remote log. It tells the next leader where to look, since a
// listing does not show changed bytes. It is only a suspicion, so an outdated one does no harm.
type Note struct {
	Folder    string
	Topic     model.TopicID
	Partition model.Partition
	Range
	// Index is that of the writer's metadata image.
	Index uint64
}

// NotesPrefix returns the prefix of the keys of a folder's notes.
func NotesPrefix(folder string) string { return folder + "/damage/" }

// Key returns the note's key.
func (n Note) Key() string {
	return fmt.Sprintf("%s%s.%d-%d-%d-%d", NotesPrefix(n.Folder), n.Topic, n.Partition, n.From, n.End, n.Index)
}

// ParseNote accepts only what Note.Key returns.
func ParseNote(key string) (n Note, ok bool) {
	n.Folder, _, _ = strings.Cut(key, "/")
	topic, numbers, _ := strings.Cut(strings.TrimPrefix(key, NotesPrefix(n.Folder)), ".")
	n.Topic, _ = model.ParseUUID(topic) // errors fail the comparison below
	_, _ = fmt.Sscanf(numbers, "%d-%d-%d-%d", &n.Partition, &n.From, &n.End, &n.Index)
	return n, key == n.Key()
}

// notesLoop keeps the notes and the known damage in step, until ctx ends. It runs when this node becomes a leader, when
// its known damage changes, and at each scrub. Without damage, a pass is one request for all partitions.
func (c *Copier) notesLoop(ctx context.Context) {
	for failures := int64(0); ; {
		select {
		case <-c.notesDue:
		case <-ctx.Done():
			return
		}
		pause := notesPause
		if err := c.syncNotes(ctx); err != nil {
			c.options.Logger.Debug("the notes of damage in the object store are not up to date", "error", err)
			failures++
			pause = max(pause, backoff(failures))
			signal(c.notesDue)
		} else {
			failures = 0
		}
		_ = retry.Sleep(ctx, pause)
	}
}

// syncNotes suspects the offsets of notes that are new to their leader, writes the notes that the known damage lacks, and
// deletes those that a check has disproved.
func (c *Copier) syncNotes(ctx context.Context) error {
	folder, image, led := c.options.Folder, c.image.Load(), c.ledRemoteLogs()
	if _, doubt := folder.Doubt(); doubt != nil || len(led) == 0 || image.Bucket.ID == "" {
		return nil // a scrub follows the end of a doubt; a restored cluster has remote logs before it has a folder
	}
	ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
	defer cancel()
	listed := make(map[*leadership][]Note)
	for entry, err := range folder.options.Store.List(ctx, NotesPrefix(image.Bucket.ID)) {
		if err != nil {
			return err
		}
		if n, ok := ParseNote(entry.Key); ok {
			l := c.leadershipOf(c.options.Partitions.Find(n.Topic, n.Partition))
			listed[l] = append(listed[l], n)
		}
	}
	var missing, disproved []string
	for _, l := range led {
		unnoted, keys := c.compareNotes(l, listed[l])
		disproved = append(disproved, keys...)
		for _, r := range unnoted {
			missing = append(missing, Note{image.Bucket.ID, l.partition.TopicID(), l.partition.Name().Partition, r, image.Index}.Key())
		}
	}
	if len(missing)+len(disproved) == 0 {
		return nil
	}
	if err := folder.confirmOwner(ctx); err != nil {
		return err
	}
	for _, key := range missing {
		if err := putName(ctx, folder.options.Store, key); err != nil {
			return err
		}
	}
	if len(disproved) > 0 {
		_ = folder.options.Store.Delete(ctx, disproved) // they may be locked for months; the next pass tries again
	}
	return nil
}

// compareNotes suspects a partition's new notes. It returns the damage that no note covers, and the keys of the notes
// whose offsets were checked and found intact.
func (c *Copier) compareNotes(l *leadership, notes []Note) (unnoted []Range, disproved []string) {
	c.mu.Lock()
	checked := c.mu.suspicions[l.partition] == nil
	c.mu.Unlock()
	state := l.partition.State()
	if !state.Leading || state.LeaderEpoch != l.epoch { // a suspicion may have ended without a check
		return nil, nil
	}
	known, seen := union(RangesOf(l.knownDamage()...)), make(map[Note]bool, len(notes))
	var fresh []Range
	for _, n := range notes {
		seen[n] = true
		overlaps := func(r Range) bool { return max(r.From, n.From) < min(r.End, n.End) }
		if !l.notes[n] {
			fresh = append(fresh, n.Range)
		} else if checked && !slices.ContainsFunc(known, overlaps) {
			disproved = append(disproved, n.Key())
		}
	}
	l.notes = seen
	if len(fresh) > 0 {
		c.suspect(l.partition, fresh...)
	}
	return slices.DeleteFunc(known, func(r Range) bool {
		return slices.ContainsFunc(notes, func(n Note) bool { return n.From <= r.From && r.End <= n.End })
	}), disproved
}
