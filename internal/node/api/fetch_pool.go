package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/node/server"
)

// pooledFetchPartitionsMax is for how many partitions a fetch may have room and still be reused.
const pooledFetchPartitionsMax = 256

// newFetch returns the state of a fetch, with the slices of an earlier one if possible: a consumer that has caught up sends a fetch for
// every few records.
func (h *Handler) newFetch(req *server.Request, r *kmsg.FetchRequest) *fetch {
	f, ok := h.fetches.Get().(*fetch)
	if !ok {
		f = new(fetch)
		f.growBuffer, f.onWritten = f.grow, f.finish
	}
	f.handler, f.memory, f.req, f.request, f.habits = h, req.RecordMemory(), req, r, habitsOf(req)
	return f
}

// finish releases the records once the response is written. The fetch must not be used afterwards.
func (f *fetch) finish() {
	f.discard()
	if cap(f.results) > pooledFetchPartitionsMax {
		return
	}
	clear(f.resp.Topics)
	clear(f.respPartitions)
	clear(f.lent)
	h := f.handler
	*f = fetch{
		buffers: f.buffers, results: f.results, growBuffer: f.growBuffer, onWritten: f.onWritten,
		resp: kmsg.FetchResponse{Topics: f.resp.Topics[:0]}, respPartitions: f.respPartitions[:0], lent: f.lent[:0],
	}
	h.fetches.Put(f)
}
