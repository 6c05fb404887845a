package relay

import (
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
)

// remoteScansMax is the size of each of the two generations of remoteScans. Together they take about 6 MB.
const remoteScansMax = 1 << 15

// scanStart is where a scan begins.
type scanStart struct {
	topic     model.TopicID
	partition model.Partition
	offset    model.Offset
}

// remoteScans remembers the progress of scans in the object store, whose records never change. It forgets those that are not
// asked for any more.
type remoteScans struct {
	mu           sync.Mutex
	newer, older map[scanStart]progress
}

// recall sets to, if a scan is remembered.
func (r *remoteScans) recall(from scanStart, to *progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p, ok := r.newer[from]; ok {
		*to = p
	} else if p, ok := r.older[from]; ok {
		*to = p
		r.rememberLocked(from, p)
	}
}

func (r *remoteScans) remember(from scanStart, p progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rememberLocked(from, p)
}

func (r *remoteScans) rememberLocked(from scanStart, p progress) {
	if r.newer == nil || len(r.newer) >= remoteScansMax {
		r.newer, r.older = make(map[scanStart]progress), r.newer
	}
	r.newer[from] = p
}
