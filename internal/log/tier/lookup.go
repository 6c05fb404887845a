package tier

import (
	"context"
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
)

// root returns a log's root through the cache.
func (b *Bucket) root(ctx context.Context, log *model.RemoteLog) (*manifest, error) {
	memory := b.objectsMemory(min(log.Objects, 2*pageObjects)) + log.Objects/pageObjects*entryMemory(0)
	return b.cache.manifest(ctx, log.Manifest, memory, func(ctx context.Context) (*manifest, error) { return b.getRoot(ctx, log) })
}

// page returns a page through the cache.
func (b *Bucket) page(ctx context.Context, e entry) (*manifest, error) {
	return b.cache.manifest(ctx, e.key, b.objectsMemory(e.objects), func(ctx context.Context) (*manifest, error) { return b.getPage(ctx, e) })
}

// objectsMemory estimates the memory for the entries of n objects. Blocks are at least half full on average.
func (b *Bucket) objectsMemory(n int64) int64 {
	return n * entryMemory(2*b.objectBytes/b.blockBytes+1)
}

func (c *cache) manifest(ctx context.Context, key string, memory int64, get func(context.Context) (*manifest, error)) (*manifest, error) {
	c.mu.Lock()
	it := c.manifests[key]
	if it == nil {
		it = &item{key: key, memory: memory + itemOverhead, done: make(chan struct{})}
		it.load = func(ctx context.Context) (content, error) {
			m, err := get(ctx)
			return content{manifest: m}, err
		}
		c.manifests[key], c.waiting = it, append(c.waiting, it)
	}
	c.pinLocked(it, forLookup)
	c.advanceLocked()
	c.mu.Unlock()
	if err := c.await(ctx, it); err != nil {
		return nil, err
	}
	defer c.unpin(it) // its memory is not recycled, so the caller can go on using it
	return it.manifest, nil
}

// locate returns the data object with an offset.
func (b *Bucket) locate(ctx context.Context, log *model.RemoteLog, offset model.Offset) (entry, error) {
	m, err := b.root(ctx, log)
	for err == nil {
		i := m.search(offset)
		if i == len(m.entries) || offset < m.start {
			return entry{}, outOfRange(log, offset)
		}
		e := m.entries[i]
		if !e.isPage() {
			return e, nil
		}
		m, err = b.page(ctx, e)
	}
	return entry{}, err
}

func outOfRange(log *model.RemoteLog, offset model.Offset) error {
	return fmt.Errorf("read at %d, remote log is [%d, %d): %w", offset, log.Start, log.End, ErrOutOfRange)
}

// newRunLocked describes the download of an object's blocks from an offset on, which l does not have. It leaves out
// what l has.
func (b *Bucket) newRunLocked(l *cachedLog, object *entry, offset model.Offset, bytesMax int) *item {
	i, _ := l.search(offset)
	low, high := model.Offset(0), model.Offset(math.MaxInt64)
	if i > 0 {
		low = l.items[i-1].end
	}
	if i < len(l.items) {
		high = l.items[i].start
	}
	// The neighbours may reach into these blocks, if they are of the object that this one was trimmed from.
	r := object.runAt(offset, high, bytesMax)
	_, capacity := bufferClass(r.size)
	return &item{
		log: l, start: max(low, r.blocks[0].start), end: min(high, r.blocks[len(r.blocks)-1].end),
		bytes: r.size, memory: int64(capacity) + itemOverhead, done: make(chan struct{}),
		load: func(ctx context.Context) (content, error) {
			blocks, buf, err := b.getRun(ctx, r)
			return content{blocks: blocks, buf: buf}, err
		},
	}
}

// blocksAt returns a pinned item that has an offset, and downloads its block if necessary.
func (b *Bucket) blocksAt(ctx context.Context, log *model.RemoteLog, offset model.Offset, p priority) (*item, error) {
	it := b.pinBlocks(log, offset, p, nil)
	if it == nil {
		object, err := b.locate(ctx, log, offset)
		if err != nil {
			return nil, err
		}
		it = b.pinBlocks(log, offset, p, &object)
	}
	if err := b.cache.await(ctx, it); err != nil {
		return nil, err
	}
	return it, nil
}

// pinBlocks pins the item with an offset. If there is none, it adds one from object, or returns nil without an object.
func (b *Bucket) pinBlocks(log *model.RemoteLog, offset model.Offset, p priority, object *entry) *item {
	c := &b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.advanceLocked()
	l := c.logLocked(lineageOf(log.Manifest))
	_, it := l.search(offset)
	if it == nil {
		if object == nil {
			return nil
		}
		it = b.newRunLocked(l, object, offset, 0)
		l.insert(it)
		c.waiting = append(c.waiting, it)
	}
	c.pinLocked(it, p)
	it.read = it.read || p == forLookup
	return it
}
