package figures

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

const mebi = 1 << 20

// The work before the idle period. It is enough to use buffers and indexes.
const (
	workBatches = 200
	workRecords = 100
	workBytes   = 1000
)

// idleUsage measures the memory and CPU time of a broker that is idle after some work, with its client still connected.
func idleUsage(ctx context.Context, o options) ([]series, error) {
	worked := fmt.Sprintf("after %d MB in %d batches", workBatches*workRecords*workBytes/1_000_000, workBatches)
	f := idleFigures{
		first:  series{what: "resident, before any work", unit: "MiB"},
		memory: series{what: "resident, idle", unit: "MiB", note: worked},
		ticks:  series{what: fmt.Sprintf("CPU ticks of 10 ms in %s, idle", o.idle), unit: "ticks", note: worked},
	}
	for range o.runs {
		err := withServer(ctx, o, func(s *server, conn net.Conn) error {
			return f.take(ctx, s, conn, o.idle)
		})
		if err != nil {
			return nil, err
		}
	}
	return []series{f.first, f.memory, f.ticks}, nil
}

type idleFigures struct{ first, memory, ticks series }

func (f *idleFigures) take(ctx context.Context, s *server, conn net.Conn, idle time.Duration) error {
	if err := createTopic(conn); err != nil {
		return err
	}
	bytes, err := process.ResidentBytes(s.pid())
	if err != nil {
		return err
	}
	f.first.add(bytes / mebi)
	if err := work(conn); err != nil {
		return err
	}
	// Let background work finish before measuring.
	if err := retry.Sleep(ctx, time.Second); err != nil {
		return err
	}
	before, err := process.Ticks(s.pid())
	if err != nil {
		return err
	}
	if err := retry.Sleep(ctx, idle); err != nil {
		return err
	}
	after, err := process.Ticks(s.pid())
	if err != nil {
		return err
	}
	f.ticks.add(after - before)
	bytes, err = process.ResidentBytes(s.pid())
	f.memory.add(bytes / mebi)
	return err
}

func work(conn net.Conn) error {
	batch := client.Batch(workRecords, workBytes)
	for range workBatches {
		if err := client.Produce(conn, topic, batch); err != nil {
			return err
		}
	}
	return nil
}
