package tier

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// getRoot downloads and checks the root of a remote log.
func (b *Bucket) getRoot(ctx context.Context, log *model.RemoteLog) (*manifest, error) {
	data, err := b.storeOf(log.Manifest).GetAll(ctx, log.Manifest, manifestBytesMax)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	root, err := decodeManifest(data, log.Manifest)
	if err != nil {
		return nil, &DamagedError{log.Manifest, err.Error()}
	}
	if all := root.sum(); all.start != log.Start || all.end != log.End {
		reason := fmt.Sprintf("it has offsets [%d, %d), and the metadata has [%d, %d)", all.start, all.end, log.Start, log.End)
		return nil, &DamagedError{log.Manifest, reason}
	}
	return root, nil
}

// getPage downloads and checks the page that an entry of a root names.
func (b *Bucket) getPage(ctx context.Context, e entry) (*manifest, error) {
	data := make([]byte, e.pageSize)
	if err := b.storeOf(e.key).Get(ctx, e.key, 0, data); err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	page, err := decodeManifest(data, e.key)
	if err != nil {
		return nil, &DamagedError{e.key, err.Error()}
	}
	if page.sum().span != e.span || slices.ContainsFunc(page.entries, func(e entry) bool { return e.isPage() }) {
		return nil, &DamagedError{e.key, "it is not the page that the root describes"}
	}
	return page, nil
}

// run is consecutive blocks of an object, which one request reads.
type run struct {
	key      string
	position int64
	size     int
	skip     int // bytes at the beginning that belong to the block before
	blocks   []blockInfo
}

// A run of alignedBytesMin or more begins at a multiple of vfs.BlockBytes, so that a directory can be read without a copy.
const alignedBytesMin = 256 << 10

// runAt returns the object's block with an offset below e.end, and as many of the following as fit into bytesMax and
// begin below end.
func (e *entry) runAt(offset, end model.Offset, bytesMax int) run {
	r, first := run{key: e.key}, 0
	for ; e.blocks[first].end <= offset; first++ {
		r.position += int64(e.blocks[first].size)
	}
	for i, k := range e.blocks[first:] {
		if i > 0 && (int(k.size) > bytesMax-r.size || k.start >= end) {
			break
		}
		r.size, r.blocks = r.size+int(k.size), e.blocks[first:first+i+1]
	}
	if r.size >= alignedBytesMin {
		r.skip = int(r.position % vfs.BlockBytes)
		r.position, r.size = r.position-int64(r.skip), r.size+r.skip
	}
	return r
}

// getRun downloads and checks blocks. They refer to buf, which the caller recycles.
func (b *Bucket) getRun(ctx context.Context, r run) (blocks []block, buf []byte, err error) {
	buf = b.buffers.get(r.size)
	if err := b.storeOf(r.key).Get(ctx, r.key, r.position, buf); err != nil {
		return nil, nil, fmt.Errorf("read offset %d: %w", r.blocks[0].start, err)
	}
	blocks = make([]block, len(r.blocks))
	rest := buf[r.skip:]
	for i, info := range r.blocks {
		if blocks[i], err = decodeBlock(rest[:info.size], info); err != nil {
			b.buffers.put(buf)
			return nil, nil, &DamagedError{r.key, fmt.Sprintf("block of offsets [%d, %d): %v", info.start, info.end, err)}
		}
		rest = rest[info.size:]
	}
	return blocks, buf, nil
}
