package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/platform/errno"
)

// run dials whenever there is something to send, and sends it.
func (l *link) run(ctx context.Context) {
	defer l.end()
	backoff := redialMin
	var log linkLog
	for ctx.Err() == nil {
		if !l.waiting() {
			select {
			case <-l.wake:
			case <-ctx.Done():
			}
			continue
		}
		began := time.Now()
		conn, peer, err := l.n.connect(ctx, l.to, PurposeLink, Shard{})
		if err == nil {
			log = linkLog{}
			l.n.logger.Info("Connected to a node", "node", l.to, "incarnation", peer.Incarnation, "protocol", peer.Protocol)
			err = l.serve(ctx, conn)
		}
		if ctx.Err() != nil {
			return
		}
		log.down(l, err)
		l.setRefused(errno.Is(err, syscall.ECONNREFUSED))
		l.fail(err)
		if time.Since(began) > handshakeTimeout {
			backoff = redialMin // it was connected, or has waited long enough
		}
		if l.pause(ctx, backoff) {
			backoff = min(2*backoff, redialMax)
		}
	}
}

// linkLog suppresses repeated log lines while a link is down, since an unreachable node is dialed often.
type linkLog struct {
	away     bool
	insecure bool
	// rejections are those that were logged. The last one is not enough: a node that keeps checking alternates between two reasons.
	rejections map[[2]string]bool // by address and reason
}

// down logs why there is no connection, unless that reason has been logged already.
func (g *linkLog) down(l *link, err error) {
	if r, ok := errors.AsType[*Rejection](err); ok {
		key := [2]string{r.Address, r.Reason}
		if !g.rejections[key] {
			l.n.logger.Warn("A node does not accept this one", "node", l.to, "address", r.Address, "reason", r.Reason)
		}
		if g.rejections == nil || len(g.rejections) >= loggedRefusalsMax {
			g.rejections = make(map[[2]string]bool)
		}
		g.rejections[key] = true
		return
	}
	switch _, obsolete := errors.AsType[*ObsoleteError](err); {
	case obsolete: // Options.Obsolete has it
	case isCertificateError(err) && !g.insecure:
		l.n.logger.Warn("One of two nodes does not trust the other's certificate, trying again: "+
			"each has to be signed by the other's cluster.ssl.ca.file or truststore; the other node's log may say more",
			"node", l.to, "err", err)
		g.insecure = true
	case !g.away:
		l.n.logger.Info("Not connected to a node, trying again", "node", l.to, "err", err)
	}
	g.away = true
}

// isCertificateError reports whether the node was reached, and one side rejected the other's certificate.
func isCertificateError(err error) bool {
	_, theirs := errors.AsType[*tls.CertificateVerificationError](err)
	alert, _ := errors.AsType[*net.OpError](err) // how crypto/tls wraps the other side's alert
	return theirs || alert != nil && alert.Op == "remote error"
}

// pause waits for backoff plus up to 50% of jitter, so that nodes do not dial in step. It returns false if it ends
// early, because the node has connected or ctx has ended.
func (l *link) pause(ctx context.Context, backoff time.Duration) bool {
	t := time.NewTimer(backoff + rand.N(backoff/2))
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-l.redial:
	case <-ctx.Done():
	}
	return false
}

// serve writes until the connection ends, and returns why.
func (l *link) serve(ctx context.Context, conn net.Conn) error {
	l.setConnected(true)
	defer l.setConnected(false)
	ended := make(chan error, 1)
	l.n.running.Go(func() { // safe: Run is still waiting for the calling goroutine
		ended <- l.read(conn)
		l.n.drop(conn)
	})
	err := l.write(ctx, conn, ended)
	l.n.drop(conn)
	if why := <-ended; err == nil || errors.Is(err, net.ErrClosed) {
		return why
	}
	return err
}

func (l *link) setConnected(connected bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.connected, l.mu.refused = connected, false
}

func (l *link) setRefused(refused bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.refused = refused
}

// write writes queued frames and heartbeats. If the reader ends, it returns nil and leaves the reader's error in
// ended.
func (l *link) write(ctx context.Context, conn net.Conn, ended chan error) error {
	w := newFrameWriter(conn)
	beat := newHeartbeatTimer()
	defer beat.stop()
	var batch []outgoing
	for {
		batch = l.take(batch[:0])
		if len(batch) > 0 {
			beat.wrote()
		} else {
			select {
			case <-l.wake:
				runtime.Gosched() // let other runnable goroutines add to this write (ADR 25)
				continue
			case <-beat.due():
				beat.rearm()
				if !beat.needed() {
					continue
				}
				batch = append(batch, outgoing{typ: frameHeartbeat})
			case err := <-ended:
				ended <- err
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := l.writeBatch(w, batch); err != nil {
			return err
		}
		clear(batch)
	}
}

func (l *link) writeBatch(w *frameWriter, batch []outgoing) error {
	size := 0
	for i := range batch {
		size += len(batch[i].body)
	}
	err := writeAll(w, batch)
	l.written(size)
	if err != nil {
		dropAll(l, batch)
	}
	return err
}

func writeAll(w *frameWriter, batch []outgoing) error {
	for i := range batch {
		if err := w.frame(batch[i].header, batch[i].body); err != nil {
			return err
		}
	}
	return w.flush()
}

// read takes answers until the connection ends.
func (l *link) read(conn net.Conn) error {
	r := newFrameReader(conn, BodyBytesMax)
	for {
		h, err := r.header()
		if err != nil {
			return err
		}
		switch h.typ {
		case frameHeartbeat:
			continue
		case frameAnswer, frameFailure:
		default:
			return fmt.Errorf("%w: type %d from the acceptor", errFrame, h.typ)
		}
		body, err := r.body(h, nil)
		if err != nil {
			return err
		}
		a := answer{body: body}
		if h.typ == frameFailure {
			a = answer{err: &RemoteError{Node: l.to, Text: string(body)}}
		}
		if !l.deliverAnswer(h.id, a) {
			return fmt.Errorf("%w: an answer without a request", errFrame)
		}
	}
}
