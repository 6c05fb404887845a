package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// franz-go produces a record by each mechanism, and none with a wrong password.
func TestFranzGoProducesByEveryMechanism(t *testing.T) {
	t.Parallel()
	b, ctx := startSASLBroker(t), brokertest.Context(t)
	b.Client(kgo.SASL(saslPlain("bob"))).CreateTopic("t", 1, 1)
	var want []string
	for _, mechanism := range saslMechanisms {
		p := saslProducer{b.alice(mechanism), b.Addr, mechanism}
		if err := p.byFranz(ctx); err != nil {
			t.Fatalf("%s: %v", p.value, err)
		}
		want = append(want, p.value)
		p.password += "AA"
		if err := p.byFranz(ctx); !strings.Contains(fmt.Sprint(err), "SASL_AUTHENTICATION_FAILED") {
			t.Errorf("%s with a wrong password: %v", p.value, err)
		}
	}

	consumer := b.Client(kgo.SASL(b.alice("SCRAM-SHA-512").franz()), kgo.ConsumeTopics("t"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if got := consumer.ReadValues(len(want)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// saslProducer sends one value to the topic t.
type saslProducer struct {
	saslLogin
	addr, value string
}

func (p saslProducer) byFranz(ctx context.Context) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(p.addr), kgo.SASL(p.franz()), kgo.DefaultProduceTopic("t"))
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Ping(ctx); err != nil {
		return err
	}
	return c.ProduceSync(ctx, kgo.StringRecord(p.value)).FirstErr()
}
