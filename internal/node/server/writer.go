package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"
)

const (
	// writeChunkBytes is how much one write deadline covers, so that a response of any size succeeds as long as the
	// client keeps reading. Request.Yield is called at the same interval.
	writeChunkBytes = 256 << 10
	// heldBytesMax is the most that is buffered to be written together.
	heldBytesMax = 64 << 10
	// smallResponseBytes is room for most responses that carry no records.
	smallResponseBytes = 512
	// frameSizeBytes is the length before each response.
	frameSizeBytes = 4
	// responseBytesMin is the shortest response: its correlation id.
	responseBytesMin = 4
)

// writeReplies is the connection's writer. It goes on until the reader has closed
// the queue: also after the connection has failed, since each Reply must be
// called once. It first waits for the previous writer, if there was one, whose client may read slowly.
func (c *conn) writeReplies(queue <-chan *inflight, previous <-chan struct{}, written chan<- struct{}) {
	defer close(written)
	if previous != nil {
		<-previous
	}
	for {
		f, ok := c.nextReply(queue)
		if !ok {
			return
		}
		c.runReply(f)
		f.releaseDecoded() // only now, because a large response has been written
	}
}

// nextReply takes the next request, writing what is held back before it waits for
// one. It returns false at the end of the queue, with everything written.
func (c *conn) nextReply(queue <-chan *inflight) (*inflight, bool) {
	select {
	case f, ok := <-queue:
		if ok {
			return f, true
		}
	default:
	}
	c.out.Lock()
	c.writeLocked()
	c.releaseLocked()
	c.out.Unlock()
	f, ok := <-queue
	return f, ok
}

// runReply calls a request's Reply, and buffers its response for writing.
func (c *conn) runReply(f *inflight) {
	c.out.Lock()
	if c.out.buf == nil {
		c.out.buf = c.server.buffers.get(bufferBytesMin)[:0]
	}
	held := c.out.buf
	if room := cap(held) - len(held); room < smallResponseBytes { // or append would, and leave garbage
		c.out.buf = c.server.buffers.grow(held, smallResponseBytes)
		c.server.buffers.put(held)
		held = c.out.buf
	}
	c.out.Unlock()

	var size [frameSizeBytes]byte
	result, err := c.callReply(f, append(held, size[:]...))
	correlationID, onWritten, yield, inserts, large := f.req.CorrelationID, f.req.OnWritten, f.req.Yield, f.req.inserts, f.req.large
	f.discard(c.server)
	// In this order, or the connection would look idle for a moment.
	c.lastWrite.Store(time.Now().UnixNano())
	c.unanswered.Add(-1)

	c.out.Lock()
	defer c.out.Unlock()
	if onWritten != nil {
		c.out.onWritten = append(c.out.onWritten, onWritten)
	}
	if yield != nil {
		c.out.yield = yield
	}
	if err == nil && result != nil && !f.req.Bare {
		err = checkResponse(result, len(held), correlationID)
	}
	if large != nil {
		c.countLocked(large, err == nil, len(result)-len(held), cap(result))
	}
	switch {
	case err != nil:
		c.writeLocked() // the earlier responses are still sent
		c.fail(handlerEnd(err))
	case result != nil:
		o := &c.out.outgoing
		before := o.inserted
		o.insertAll(inserts)
		binary.BigEndian.PutUint32(result[len(held):], uint32(len(result)-len(held)-frameSizeBytes+o.inserted-before))
		if &held[:1][0] != &result[0] {
			c.server.buffers.put(held)
		}
		c.out.buf = result
	}
	if c.out.remaining() >= heldBytesMax || c.ctx.Err() != nil {
		c.writeLocked()
		c.releaseLocked()
	}
}

// countLocked keeps a large response's memory reserved until it is written. A response smaller than heldBytesMax is not
// counted, since any connection may buffer that much.
func (c *conn) countLocked(a *largeResponse, made bool, bytes, allocated int) {
	if !made || bytes < heldBytesMax {
		a.release()
		return
	}
	a.built(int64(allocated))
	c.out.large = a
}

func (c *conn) callReply(f *inflight, dst []byte) (result []byte, err error) {
	defer c.recoverPanic(&f.req, &err)
	return f.reply(&c.replyCtx, dst)
}

// checkResponse catches a handler that responds to another request than the one it was given. For the client, a
// response with a wrong correlation id is worse than none.
func checkResponse(result []byte, start int, correlationID int32) error {
	if len(result) < start+frameSizeBytes+responseBytesMin {
		return errors.New("the handler's response is shorter than a correlation id")
	}
	if got := int32(binary.BigEndian.Uint32(result[start+frameSizeBytes:])); got != correlationID {
		return fmt.Errorf("the handler's response has correlation id %d instead of %d", got, correlationID)
	}
	return nil
}

// writeLocked writes the buffered responses, and calls their OnWritten. After an error nothing more is written.
func (c *conn) writeLocked() {
	o := &c.out
	holdsRecords := len(o.onWritten) > 0
	defer func() {
		if holdsRecords {
			c.sendingRecords.Store(0)
		}
		for _, f := range o.onWritten {
			f()
		}
		o.onWritten, o.yield = nil, nil
		if o.large != nil {
			o.large.release()
			o.large = nil
		}
	}()
	for o.remaining() > 0 && c.ctx.Err() == nil {
		if o.yield != nil && o.unyielded >= writeChunkBytes {
			o.unyielded = 0
			o.yield()
		}
		now := time.Now()
		if holdsRecords {
			c.sendingRecords.Store(now.UnixNano())
		}
		var n int64
		err := c.nc.SetWriteDeadline(now.Add(c.server.limits.WriteStallMax))
		if err == nil {
			n, err = o.send(c.nc, c.socket, writeChunkBytes)
		}
		c.server.counters.bytesWritten.Add(n)
		c.published.bytesWritten.Add(n)
		if o.large != nil {
			o.large.sent.Add(n)
		}
		if o.yield != nil {
			o.unyielded += n
		}
		c.lastWrite.Store(now.UnixNano())
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.fail(&endError{ClosedSlowReader, fmt.Errorf("responses were not read for %v", c.server.limits.WriteStallMax)})
		case err != nil:
			c.fail(&endError{ClosedByPeer, err})
		}
	}
}

// releaseLocked returns the buffer to the pool, so that a connection that is idle or in a long poll holds none.
func (c *conn) releaseLocked() {
	if buf := c.out.reset(); buf != nil {
		c.server.buffers.put(buf)
	}
}

// replyContext is the context of replies. It ends with the connection. A call of Done means that the reply is about to
// wait, so it flushes the earlier responses, which must not wait with it.
type replyContext struct {
	context.Context
	conn *conn
}

func (r *replyContext) Done() <-chan struct{} {
	r.conn.out.Lock()
	r.conn.writeLocked()
	r.conn.out.Unlock()
	return r.Context.Done()
}
