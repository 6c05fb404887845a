package tier

import (
	"context"
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
)

// root returns the root of a remote log's manifest, from the cache or by downloading it.
func (b *Bucket) root(ctx context.Context, log *model.RemoteLog) (*manifest, error) {
	memory := b.objectsMemory(min(log.Objects, 2*pageObjects)) + log.Objects/pageObjects*entryMemory(0)
	return b.cache.manifest(ctx, log.Manifest, memory, func(ctx context.Context) (*manifest, error) {
		return b.getRoot(ctx, log)
	})
}

// page returns a manifest page, from the cache or by downloading it.
func (b *Bucket) page(ctx context.Context, e entry) (*manifest, error) {
	return b.cache.manifest(ctx, e.key, b.objectsMemory(e.objects), func(ctx context.Context) (*manifest, error) {
		return b.getPage(ctx, e)
	})
}

// objectsMemory estimates the memory for the entries of n objects. Blocks are at least half full on average.
func (b *Bucket) objectsMemory(n int64) int64 {
	return n * entryMemory(2*b.objectBytes/b.blockBytes+1)
}

// manifest returns the cached root or page with a key. On a miss it reserves memory, an estimate of the size, and waits
// until get has downloaded the manifest.
func (c *cache) manifest(
	ctx context.Context, key string, memory int64, get func(context.Context) (*manifest, error),
) (*manifest, error) {
	c.mu.Lock()
	it := c.manifests[key]
	if it == nil {
		it = &item{key: key, memory: memory + itemOverhead, done: make(chan struct{})}
		it.load = func(ctx context.Context) (content, error) {
			m, err := get(ctx)
			return content{manifest: m}, err
		}
		c.manifests[key] = it
		c.waiting = append(c.waiting, it)
	}
	c.pinLocked(it, forLookup)
	c.scheduleLocked()
	c.mu.Unlock()
	if err := c.await(ctx, it); err != nil {
		return nil, err
	}
	defer c.unpin(it) // manifests are not pooled, so the result stays valid after an eviction
	return it.manifest, nil
}

// locate returns the manifest entry of the data object that contains offset.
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

// newBlockItemLocked returns an item that downloads an object's blocks from offset on, up to bytesMax or the next
// cached item, but at least one block. offset must not be cached in l. The caller inserts the item.
func (b *Bucket) newBlockItemLocked(l *cachedLog, object *entry, offset model.Offset, bytesMax int) *item {
	i, _ := l.search(offset)
	low := model.Offset(0)
	high := model.Offset(math.MaxInt64)
	if i > 0 {
		low = l.items[i-1].end
	}
	if i < len(l.items) {
		high = l.items[i].start
	}
	// Trimming an object moves its block boundaries, so items that were cached before a trim may overlap these blocks.
	// The new item is indexed only within [low, high).
	r := object.rangeAt(offset, high, bytesMax)
	_, capacity := bufferClass(r.size)
	return &item{
		log: l, start: max(low, r.blocks[0].start), end: min(high, r.blocks[len(r.blocks)-1].end),
		bytes: r.size, memory: int64(capacity) + itemOverhead, done: make(chan struct{}),
		load: func(ctx context.Context) (content, error) {
			blocks, buf, err := b.getRange(ctx, r)
			return content{blocks: blocks, buf: buf}, err
		},
	}
}

// blocksAt returns the item that contains offset, and waits for its download if necessary. The caller must unpin the item.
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

// pinBlocks pins and returns the item that contains offset. On a miss it queues the download of that block from object,
// or returns nil if object is nil.
func (b *Bucket) pinBlocks(log *model.RemoteLog, offset model.Offset, p priority, object *entry) *item {
	c := &b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.scheduleLocked()
	l := c.logLocked(lineageOf(log.Manifest))
	_, it := l.search(offset)
	if it == nil {
		if object == nil {
			return nil
		}
		it = b.newBlockItemLocked(l, object, offset, 0)
		l.insert(it)
		c.waiting = append(c.waiting, it)
	}
	c.pinLocked(it, p)
	it.read = it.read || p == forLookup
	return it
}
