package tier

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// Source reads a log like a read_committed storage.Read with MinOneBatch: whole batches of [from, to), and the aborted
// transactions that have records in them. It may put the batches into buf. next is where they end.
type Source func(from, to model.Offset, maxBytes int, buf []byte) (batches []byte, aborted []segment.Aborted, next model.Offset, err error)

// Edit makes the next manifest of a remote log. What it uploads is garbage unless the result of Finish is committed. A
// call that fails leaves it valid. It is for one goroutine.
type Edit struct {
	bucket     *Bucket
	name       Name
	lineage    string
	localStart model.Offset
	root       manifest // its first entry is never a page, so that the oldest object is known
}

// Edit begins to change a remote log; from a log without a manifest it begins an empty one.
func (b *Bucket) Edit(ctx context.Context, from *model.RemoteLog, name Name) (*Edit, error) {
	e := &Edit{bucket: b, name: name, lineage: randomHex(), localStart: from.LocalStart}
	if parsed, _ := ParseKey(name.newKey(e.lineage, kindRoot)); parsed != name || name.Bucket == "" {
		return nil, fmt.Errorf("no key can be made of %+v", name)
	}
	if from.Manifest == "" {
		return e, nil
	}
	root, err := b.getRoot(ctx, from)
	if err != nil {
		return nil, err
	}
	e.root = *root
	// A restored log branches off from its source, and so begins a lineage.
	if old, id := lineageOf(name.newKey(e.lineage, kindRoot)), lineageOf(from.Manifest); old.folder == id.folder {
		e.lineage = id.id
	}
	return e, nil
}

// Append uploads one object with the batches from offset from on, which is the remote log's end unless that has no
// objects. The object ends when it is full, or with the last batch below to. If there is no such batch, because
// compaction has left those offsets unused, Append uploads nothing and returns from.
func (e *Edit) Append(ctx context.Context, source Source, from, to model.Offset) (end model.Offset, bytes int64, err error) {
	if end := e.root.sum().end; from < end || from > end && len(e.root.entries) > 0 {
		return from, 0, fmt.Errorf("append offset %d to a remote log that ends at %d", from, end)
	}
	object, err := e.upload(ctx, source, span{start: from, end: to}, e.bucket.objectBytes)
	if err != nil {
		return from, 0, err
	}
	if len(e.root.entries) == 0 {
		e.root.start = from
	}
	if object.bytes > 0 {
		e.root.entries = append(e.root.entries, object)
	}
	return object.end, object.bytes, nil
}

// upload makes and uploads an object of about bytesMax at most, unless there are no batches.
func (e *Edit) upload(ctx context.Context, source Source, offsets span, bytesMax int) (entry, error) {
	b := e.bucket
	object := entry{span: span{offsets.start, offsets.start, model.NoTimestamp}, key: e.name.newKey(e.lineage, kindData), objects: 1}
	buf := b.buffers.get(b.blockBytes + blockTrailerSize)[:0] // enough for a quiet partition
	for object.end < offsets.end && (len(buf) == 0 || bytesMax-len(buf) > b.blockBytes/2) {
		if len(object.blocks) == 1 {
			small := buf
			buf = append(b.buffers.get(b.objectBytes + b.blockBytes)[:0], small...)
			b.buffers.put(small)
		}
		position := len(buf)
		batches, aborted, _, err := source(object.end, offsets.end, min(b.blockBytes, bytesMax-position), buf[position:])
		if err != nil {
			return entry{}, err
		}
		if len(batches) == 0 {
			break
		}
		var info blockInfo // append copies nothing if the batches are in place
		if buf, info, err = sealBlock(append(buf, batches...), position, object.end, aborted); err != nil {
			return entry{}, fmt.Errorf("copy to the object store: %w", err)
		}
		object.blocks, object.bytes = append(object.blocks, info), object.bytes+int64(len(batches))
		object.end, object.maxTimestamp = info.end, max(object.maxTimestamp, info.maxTimestamp)
	}
	if object.bytes > 0 {
		if err := b.storeOf(object.key).Put(ctx, object.key, buf); err != nil {
			return entry{}, fmt.Errorf("upload offsets [%d, %d): %w", object.start, object.end, err)
		}
	}
	b.buffers.put(buf)
	return object, nil
}

// DropBelow drops the objects that end at or below start. If that is all of them, the log is empty and ends at start.
// With trim, an object that begins below start is replaced by one without the batches below it.
func (e *Edit) DropBelow(ctx context.Context, start model.Offset, trim bool) error {
	kept := e.root.entries[e.root.search(start):]
	if len(kept) == 0 {
		e.root = manifest{start: max(start, e.root.start)}
		return nil
	}
	if kept[0].isPage() {
		page, err := e.bucket.getPage(ctx, kept[0])
		if err != nil {
			return err
		}
		kept = slices.Concat(page.entries[page.search(start):], kept[1:])
	}
	if trim && kept[0].start < start {
		trimmed, err := e.trim(ctx, &kept[0], start)
		if err != nil {
			return err
		}
		kept[0] = trimmed
	}
	e.root = manifest{start: kept[0].start, entries: kept}
	return nil
}

// trim uploads the part of an object from offset start on.
func (e *Edit) trim(ctx context.Context, object *entry, start model.Offset) (entry, error) {
	blocks, buf, err := e.bucket.getRun(ctx, object.runAt(start, object.end, math.MaxInt))
	if err != nil {
		return entry{}, err
	}
	defer e.bucket.buffers.put(buf)
	source := func(from, to model.Offset, maxBytes int, into []byte) ([]byte, []segment.Aborted, model.Offset, error) {
		c := collector{next: from, to: to, maxBytes: maxBytes, minOneBatch: true, committed: true}
		c.add(blocks)
		return c.appendTo(into), c.aborted, c.next, nil
	}
	trimmed, err := e.upload(ctx, source, span{start: start, end: object.end}, math.MaxInt)
	if trimmed.maxTimestamp < 0 {
		trimmed.maxTimestamp = object.maxTimestamp
	}
	return trimmed, err
}

// Finish uploads the manifest, and returns the remote log to commit. The caller sets its Epochs and Compacted.
func (e *Edit) Finish(ctx context.Context, now model.Timestamp) (model.RemoteLog, error) {
	for i := range e.root.entries {
		// Retention needs an age. Searches only need an upper bound.
		if object := &e.root.entries[i]; object.maxTimestamp < 0 && !object.isPage() {
			object.maxTimestamp = now
		}
	}
	if err := e.writePages(ctx); err != nil {
		return model.RemoteLog{}, err
	}
	all, err := e.write(ctx, &e.root, kindRoot)
	if err != nil {
		return model.RemoteLog{}, err
	}
	log := model.RemoteLog{
		Generation: e.name.Generation, Manifest: all.key, Start: all.start, End: all.end, LocalStart: e.localStart,
		Bytes: all.bytes, Objects: all.objects, MaxTimestamp: all.maxTimestamp, Written: now,
	}
	if len(e.root.entries) > 0 {
		oldest := &e.root.entries[0]
		log.Oldest = model.RemoteObject{End: oldest.end, Bytes: oldest.bytes, MaxTimestamp: oldest.maxTimestamp}
	}
	return log, nil
}

// writePages moves the objects after the last page into new pages, as far as they fill them. The oldest objects stay in
// the root, where retention drops them. So a page is never written twice.
func (e *Edit) writePages(ctx context.Context) error {
	entries, first := e.root.entries, pageObjects
	for i := range entries {
		if entries[i].isPage() {
			first = i + 1
		}
	}
	if len(entries)-first < pageObjects {
		return nil
	}
	next, rest := slices.Clone(entries[:first]), entries[first:]
	for ; len(rest) >= pageObjects; rest = rest[pageObjects:] {
		page, err := e.write(ctx, &manifest{rest[0].start, rest[:pageObjects]}, kindPage)
		if err != nil {
			return err
		}
		next = append(next, page)
	}
	e.root.entries = append(next, rest...)
	return nil
}

// write uploads a root or page, and returns an entry that describes it.
func (e *Edit) write(ctx context.Context, m *manifest, kind string) (entry, error) {
	written := m.sum()
	written.key = e.name.newKey(e.lineage, kind)
	data := m.encode(written.key)
	if len(data) > manifestBytesMax {
		return entry{}, fmt.Errorf("manifest of %d objects is larger than %d bytes; lower the topic's retention", written.objects, manifestBytesMax)
	}
	if err := e.bucket.storeOf(written.key).Put(ctx, written.key, data); err != nil {
		return entry{}, fmt.Errorf("upload manifest: %w", err)
	}
	written.pageSize = uint32(len(data))
	return written, nil
}
