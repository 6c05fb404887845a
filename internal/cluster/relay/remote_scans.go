package relay

import (
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
)

// remoteScansMax limits the entries in each of the two maps of remoteScans. Both together take about 6 MB.
const remoteScansMax = 1 << 15

// scanStart identifies a scan by its partition and first offset.
type scanStart struct {
	topic     model.TopicID
	partition model.Partition
	offset    model.Offset
}

// remoteScans caches the progress of the scans that count a consumer's unread records (see unread.go) in the object
// store. Remote records never change, so a repeated scan can resume instead of downloading them again.
//
// Two maps approximate an LRU cache: entries are added to newer, also after a hit in older. When newer is full, it
// replaces older.
type remoteScans struct {
	mu           sync.Mutex
	newer, older map[scanStart]progress
}

// load copies a scan's cached progress into to. On a miss, to is unchanged.
func (r *remoteScans) load(from scanStart, to *progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p, ok := r.newer[from]; ok {
		*to = p
	} else if p, ok := r.older[from]; ok {
		*to = p
		r.storeLocked(from, p)
	}
}

// store caches a scan's progress.
func (r *remoteScans) store(from scanStart, p progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.storeLocked(from, p)
}

func (r *remoteScans) storeLocked(from scanStart, p progress) {
	if r.newer == nil || len(r.newer) >= remoteScansMax {
		r.older = r.newer
		r.newer = make(map[scanStart]progress)
	}
	r.newer[from] = p
}
