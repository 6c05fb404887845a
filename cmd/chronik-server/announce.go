package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/chronik/chronik/internal/config"
)

// notifyMax bounds the wait for a service manager that does not read its socket.
const notifyMax = 5 * time.Second

// announce tells whoever has started the node that it serves clients, and later that it
// stops. release ends the goroutine that does so.
func announce(stopping context.Context, ready <-chan struct{}, cfg *config.Config, stderr io.Writer) (release func()) {
	if !cfg.InImage && cfg.NotifySocket == "" {
		return func() {}
	}
	always := cfg.Log
	always.Level = slog.LevelInfo // somebody waits for these lines, whatever log.level says
	log := newLogger(stderr, always)
	tell := func(state string) {
		if err := notify(cfg.NotifySocket, state); err != nil {
			log.Warn("the service manager at NOTIFY_SOCKET was not told", "state", state, "error", err)
		}
	}
	stopping, cancel := context.WithCancel(stopping)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-ready:
			if cfg.InImage { // Testcontainers waits for the first half, many scripts for the second
				log.Info("in Kafka's words: Transitioning from RECOVERY to RUNNING; Kafka Server started")
			}
			tell("READY=1")
			<-stopping.Done()
		case <-stopping.Done():
		}
		tell("STOPPING=1")
	}()
	return func() {
		cancel()
		<-ended
	}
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
	if err := conn.SetWriteDeadline(time.Now().Add(notifyMax)); err != nil {
		return err
	}
	_, err = io.WriteString(conn, state)
	return err
}
