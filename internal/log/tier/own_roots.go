package tier

import (
	"context"
	"path"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
)

// ownRootsBytesMax limits the memory of ownRoots. A root of 256 full objects has about 140 kB.
const ownRootsBytesMax = 16 << 20

// ownRoots remembers the root that this node has last written for each partition, so that the next Edit need not
// download it. When it is full, it forgets arbitrary roots.
type ownRoots struct {
	mu    sync.Mutex
	roots map[string]encodedRoot // by the partition's prefix
	bytes int
}

type encodedRoot struct {
	key  string
	data []byte
}

func (o *ownRoots) put(key string, data []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.roots == nil {
		o.roots = map[string]encodedRoot{}
	}
	prefix := path.Dir(key)
	o.bytes += cap(data) - cap(o.roots[prefix].data)
	o.roots[prefix] = encodedRoot{key, data}
	for prefix, root := range o.roots {
		if o.bytes <= ownRootsBytesMax {
			break
		}
		o.bytes -= cap(root.data)
		delete(o.roots, prefix)
	}
}

// get returns the bytes of a root, or nil.
func (o *ownRoots) get(key string) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	if root := o.roots[path.Dir(key)]; root.key == key {
		return root.data
	}
	return nil
}

// ownRoot returns a log's root from memory if this node has written it, and otherwise downloads it.
func (b *Bucket) ownRoot(ctx context.Context, log *model.RemoteLog) (*manifest, error) {
	if data := b.ownRoots.get(log.Manifest); data != nil {
		return decodeManifest(data, log.Manifest)
	}
	return b.getRoot(ctx, log)
}
