package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/chronik/chronik/internal/node/config"
)

// notifyTimeout bounds the wait for a service manager that does not read its socket.
const notifyTimeout = 5 * time.Second

// announce tells systemd (NOTIFY_SOCKET), and tools that watch the container's log, when the node is ready and when it
// is stopping. release ends the goroutine that does so.
//
// For systemd, a node that waits for other nodes has started too. They may never come, and whoever starts them may be
// waiting for this one.
func announce(stopping context.Context, n node, cfg *config.Config, stderr io.Writer) (release func()) {
	if !cfg.InImage && cfg.NotifySocket == "" {
		return func() {}
	}
	always := cfg.Log
	always.Level = slog.LevelInfo // tools wait for these lines, whatever log.level says
	log := newLogger(stderr, always)
	tell := func(state string) {
		if err := notify(cfg.NotifySocket, state); err != nil {
			log.Warn("could not notify the service manager at NOTIFY_SOCKET", "state", state, "error", err)
		}
	}
	stopping, cancel := context.WithCancel(stopping)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ready, waiting := n.Ready(), n.Waiting(); stopping.Err() == nil; {
			select {
			case <-waiting:
				waiting = nil
				tell("READY=1\nSTATUS=Waiting for other nodes")
			case <-ready:
				ready, waiting = nil, nil
				if cfg.InImage {
					log.Info("in Kafka's words", "lines", readyLines(cfg))
				}
				tell("READY=1\nSTATUS=Serving clients")
			case <-stopping.Done():
			}
		}
		tell("STOPPING=1\nSTATUS=")
	}()
	return func() {
		cancel()
		<-ended
	}
}

// readyLines returns what Kafka logs when it is ready, with and without ZooKeeper, and what Redpanda logs if its command has started
// the node. Each module of Testcontainers, and many a script, waits for one of these.
func readyLines(cfg *config.Config) string {
	lines := fmt.Sprintf("Transitioning from RECOVERY to RUNNING; Kafka Server started; [KafkaServer id=%d] started", cfg.NodeID)
	if cfg.AsRedpanda {
		lines += "; Started Kafka API server; Successfully started Redpanda!"
	}
	return lines
}

// notify sends a state as sd_notify(3) does, if there is a socket.
func notify(socket, state string) error {
	if socket == "" {
		return nil
	}
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(notifyTimeout)); err != nil {
		return err
	}
	_, err = io.WriteString(conn, state)
	return err
}
