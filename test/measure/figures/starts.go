package figures

import (
	"context"
	"net"
	"time"

	"github.com/chronik/chronik/internal/client"
)

// starts measures the time from exec on an empty directory to the first record acknowledged with acks=-1, including the
// creation of its topic.
func starts(ctx context.Context, o options) ([]series, error) {
	listening := series{what: "exec to the first connection", unit: "ms"}
	acknowledged := series{what: "exec to the first acknowledged record", unit: "ms", note: "acks=-1, its topic made on the way"}
	batch := client.Batch(1, 100)
	for range o.runs {
		err := withServer(ctx, o, func(s *server, conn net.Conn) error {
			listening.add(milliseconds(time.Since(s.began)))
			if err := createTopic(conn); err != nil {
				return err
			}
			if err := client.Produce(conn, topic, batch); err != nil {
				return err
			}
			acknowledged.add(milliseconds(time.Since(s.began)))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return []series{listening, acknowledged}, nil
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
