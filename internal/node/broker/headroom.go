package broker

import (
	"context"
	"runtime/debug"

	"github.com/chronik/chronik/internal/platform/headroom"
	"github.com/chronik/chronik/internal/platform/tuning"
)

// fitConnections tells the listeners after each garbage collection how much memory is in use.
func (b *Broker) fitConnections(ctx context.Context) error {
	memory := b.config.Memory
	goLimit := debug.SetMemoryLimit(-1)         // only reads it
	ownsLimit := goLimit == memory.GoLimitBytes // not if the operator has set it, or a program that the node is part of
	measure := func() {
		sockets := int64(b.server.OpenConnections()+b.http.Connections()) * headroom.SocketBytes
		if ownsLimit { // garbage must not take what the kernel needs
			debug.SetMemoryLimit(max(goLimit-sockets, goLimit/2))
		}
		m := headroom.Memory{LimitBytes: memory.AvailableBytes, UsedBytes: tuning.NeededBytes(memory.AvailableBytes) + sockets}
		kafka, http := b.server.FitConnections(m), b.http.FitConnections(m)
		b.brake.Update(m, kafka || http)
	}
	b.brake.Measure = func() {
		debug.FreeOSMemory()
		measure()
	}
	measure()
	defer tuning.AfterEachCollection(measure)()
	<-ctx.Done()
	return nil
}
