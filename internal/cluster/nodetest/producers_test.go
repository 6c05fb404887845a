package nodetest_test

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Leaders and followers have room for 16 producers. Those give way after ten idle minutes, unless their expiration is set.
func TestIdleProducersMakeRoomForNewOnes(t *testing.T) {
	f := func(name string, wantLater int, settings ...string) {
		virtual.Run(t, name, func(t *testing.T) {
			c := virtual.StartCluster(t, slog.New(slog.DiscardHandler), nil, append(settings, "producer.state.max.bytes.per.user=4096")...)
			c.Client().CreateTopic("t", 1, 3)
			untilRefused := func() (admitted int) {
				for ; ; admitted++ {
					producer := c.Client(kgo.DefaultProduceTopic("t"))
					err := producer.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr()
					producer.Close()
					if errors.Is(err, kerr.PolicyViolation) {
						return admitted
					} else if err != nil {
						t.Fatal(err)
					}
				}
			}
			first := untilRefused()
			time.Sleep(11 * time.Minute)
			if later := untilRefused(); first != 16 || later != wantLater {
				t.Errorf("%d producers at first, and %d later", first, later)
			}
		})
	}
	f("default", 16)
	f("set", 0, "producer.id.expiration.ms=86400000")
}
