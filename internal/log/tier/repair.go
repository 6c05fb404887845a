package tier

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// repairPatience is how long Repair, Rebuilt and GiveUp repeat a failed request.
const repairPatience = 10 * time.Second

// Repair holds the arguments of Bucket.PutBack and Bucket.Repair.
type Repair struct {
	// Damage is what Check has found. Damage of objects that the log no longer has is ignored.
	Damage []Damage
	// Start is the log start offset.
	Start model.Offset
	// Disk, if not nil, has the log's records from DiskStart on.
	Disk      Source
	DiskStart model.Offset
	// Folders has the cluster's folder, followed by those that it was restored from, the direct source first.
	Folders []string
}

// within returns the damage that overlaps an entry's offsets.
func (r *Repair) within(e *entry) []Damage {
	first, _ := slices.BinarySearchFunc(r.Damage, e.start, func(d Damage, start model.Offset) int {
		if d.End > start {
			return 1
		}
		return -1
	})
	end := first
	for end < len(r.Damage) && r.Damage[end].Start < e.end {
		end++
	}
	return r.Damage[first:end]
}

// PutBack writes damaged objects in the cluster's own folder again, where it can produce exactly the bytes that they had.
// That needs no commit, and also heals the restore points that name them. It returns the damage that remains, as in a
// store that refuses to overwrite.
func (b *Bucket) PutBack(ctx context.Context, log *model.RemoteLog, r Repair) []Damage {
	healed := map[string]bool{}
	put := func(key string, data []byte) bool {
		return data != nil && strings.HasPrefix(key, r.Folders[0]+"/") && b.storeOf(key).Put(objstore.For(ctx, objstore.ForRepair), key, data) == nil
	}
	rootIsLost := slices.ContainsFunc(r.Damage, func(d Damage) bool { return d.Key == log.Manifest })
	if rootIsLost && put(log.Manifest, b.ownRoots.get(log.Manifest)) {
		_, err := b.getRoot(ctx, log)
		healed[log.Manifest] = err == nil
	}
	if first := slices.IndexFunc(r.Damage, func(d Damage) bool { return d.End > r.DiskStart }); first >= 0 && r.Disk != nil {
		_ = b.walk(ctx, log, r.Damage[first].Start, func(e *entry) bool { // what it does not reach remains
			damaged := slices.ContainsFunc(r.within(e), func(d Damage) bool { return d.Key == e.key && d.End > r.DiskStart })
			if damaged && !e.isPage() && !e.isPlaceholder() && put(e.key, b.reproduce(ctx, e, &r)) {
				found, err := b.checkBlocks(ctx, e, e.rangeAt(e.start, e.end, math.MaxInt))
				healed[e.key] = err == nil && len(found) == 0
			}
			return e.isPage() || e.end < r.Damage[len(r.Damage)-1].End
		})
	}
	return slices.DeleteFunc(slices.Clone(r.Damage), func(d Damage) bool { return healed[d.Key] })
}

// reproduce returns the bytes of a data object, from the disk and from its own intact blocks, or nil.
func (b *Bucket) reproduce(ctx context.Context, e *entry, r *Repair) []byte {
	size := e.object().Size
	if err := b.storeOf(e.key).Get(ctx, e.key, size, make([]byte, 1)); ProblemOf(err) == "" {
		return nil // the entry may be only the first part of an object that older manifests name whole
	}
	data := make([]byte, 0, size)
	for _, want := range e.blocks {
		position := len(data)
		if want.start >= r.DiskStart {
			batches, aborted, _, err := r.Disk(want.start, want.end, int(want.size), nil)
			if err != nil {
				return nil
			}
			if sealed, got, err := sealBlock(append(data, batches...), position, want.start, aborted); err == nil && got == want {
				data = sealed
				continue
			}
		}
		data = data[:position+int(want.size)]
		if b.storeOf(e.key).Get(objstore.For(ctx, objstore.ForRepair), e.key, int64(position), data[position:]) != nil {
			return nil
		}
		if _, err := decodeBlock(data[position:], want); err != nil {
			return nil
		}
	}
	return data
}

// Repair starts an Edit in which lost roots and pages are rebuilt, and damaged records are copied from the disk again.
// Entries whose records no disk has stay, so that reading them fails until their objects come back. Edit.Changed tells
// whether there is anything to commit.
//
// If a compacted log has changed since its copy, parts of both do not fit together. So it must not be given as r.Disk.
func (b *Bucket) Repair(ctx context.Context, log *model.RemoteLog, name Name, r Repair) (*Edit, error) {
	b = b.patient()
	e, err := b.newEdit(log, name)
	if err != nil {
		return nil, err
	}
	m := &mender{Edit: e, Repair: r, log: log}
	root, err := m.load(ctx, rootEntry(log), func() (*manifest, error) { return b.ownRoot(ctx, log) })
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(r.Damage, func(d Damage) bool { return d.Key == log.Manifest }) {
		e.changes++
	}
	return e, m.run(ctx, root, m.mend)
}

// Changed reports whether Repair or GiveUp has changed the manifest.
func (e *Edit) Changed() bool { return e.changes > 0 }

// mender replaces entries in an Edit's manifest.
type mender struct {
	*Edit
	Repair
	log *model.RemoteLog
}

// replacer returns the entries that take the place of a data object's entry.
type replacer func(context.Context, entry) ([]entry, error)

// load downloads a root or page, or rebuilds it.
func (m *mender) load(ctx context.Context, self entry, get func() (*manifest, error)) (*manifest, error) {
	loaded, err := reread(get)
	if ProblemOf(err) == "" {
		return loaded, err
	}
	m.changes++
	return m.bucket.rebuild(ctx, m.log, self, m.Folders)
}

// run makes root the Edit's root, with its data objects replaced, and without those below the log start.
func (m *mender) run(ctx context.Context, root *manifest, replace replacer) error {
	root, err := m.replaceIn(ctx, root, replace)
	if err != nil {
		return err
	}
	m.root = *root
	if end := root.summary().end; end != m.log.End {
		return fmt.Errorf("the repaired remote log would end at offset %d instead of %d", end, m.log.End)
	}
	return m.DropBelow(ctx, m.Start, false)
}

// replaceIn replaces the data objects of a manifest, and those of its pages that have damage. It uploads changed pages.
func (m *mender) replaceIn(ctx context.Context, in *manifest, replace replacer) (_ *manifest, err error) {
	var entries []entry
	for _, e := range in.entries {
		with := []entry{e}
		switch {
		case e.end <= m.Start:
		case !e.isPage():
			with, err = replace(ctx, e)
		case len(m.within(&e)) > 0 || e.start <= m.Start:
			with[0], err = m.replaceInPage(ctx, e, replace)
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, with...)
	}
	return chain(in.start, entries), nil
}

func (m *mender) replaceInPage(ctx context.Context, e entry, replace replacer) (entry, error) {
	before := m.changes
	page, err := m.load(ctx, e, func() (*manifest, error) { return m.bucket.getPage(ctx, e) })
	if err == nil {
		page, err = m.replaceIn(ctx, page, replace)
	}
	if err != nil || m.changes == before {
		return e, err
	}
	if end := page.summary().end; end != e.end {
		return e, fmt.Errorf("the repaired page would end at offset %d instead of %d", end, e.end)
	}
	if e.start < m.Start { // entries below it were not replaced, and may be borrowed
		kept := page.entries[page.search(m.Start):]
		page = chain(kept[0].start, kept)
	}
	return m.write(ctx, page, kindPage)
}

// mend is the replacer of Bucket.Repair. For an earlier repair's placeholder, it first searches the store again.
func (m *mender) mend(ctx context.Context, e entry) ([]entry, error) {
	if !e.isPlaceholder() || !slices.ContainsFunc(m.within(&e), func(d Damage) bool { return d.Key == e.key }) {
		return m.copyAgain(ctx, e)
	}
	found, err := m.bucket.rebuild(ctx, m.log, e, m.Folders)
	if err != nil {
		return nil, err
	}
	if len(found.entries) > 1 || !found.entries[0].isPlaceholder() {
		m.changes++
	}
	if found, err = m.replaceIn(ctx, found, m.copyAgain); err != nil {
		return nil, err
	}
	return found.entries, nil
}

// copyAgain uploads a borrowed entry under a key of its own, and a damaged one from the disk, as far as that has it.
//
// For example, the object [100, 200) is missing, and the disk begins at 160. The entry is cut to [100, 160), and followed
// by a new object [160, 200).
func (m *mender) copyAgain(ctx context.Context, e entry) ([]entry, error) {
	if e.borrowed {
		copied, err := m.trim(ctx, &e, e.start, e.end)
		return []entry{copied}, err
	}
	damage := m.within(&e)
	first := slices.IndexFunc(damage, func(d Damage) bool { return d.Key == e.key && d.End > m.DiskStart })
	from := max(e.start, m.DiskStart)
	if m.Disk == nil || from >= e.end || first < 0 && !e.isPlaceholder() {
		return []entry{e}, nil
	}
	if first >= 0 && from > max(e.start, m.Start) { // intact blocks stay whole, and are not uploaded again
		from = max(from, e.rangeAt(damage[first].Start, e.end, 0).blocks[0].start)
	}
	var entries []entry
	for next := from; next < e.end; {
		object, err := m.upload(ctx, m.Disk, span{start: next, end: e.end}, m.bucket.objectBytes)
		if err != nil {
			return nil, err
		}
		if object.bytes == 0 {
			break // the log does not use the remaining offsets
		}
		if object.maxTimestamp < 0 {
			object.maxTimestamp = e.maxTimestamp
		}
		entries = append(entries, object)
		e.bytes = max(1, e.bytes-object.bytes)
		next = object.end
	}
	m.changes++
	if from == e.start {
		return entries, nil
	}
	e.blocks = slices.Clone(e.rangeAt(e.start, from, math.MaxInt).blocks)
	e.end, e.blocks[len(e.blocks)-1].end = from, from
	return slices.Insert(entries, 0, e), nil
}
