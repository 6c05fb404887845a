package nodetest_test

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// brokerBesideController starts a dedicated controller and one broker, each with settings of its own. It returns the broker.
func brokerBesideController(t *testing.T, ofController []string, ofBroker ...string) *brokertest.Broker {
	t.Helper()
	voter := "127.0.0.1:" + brokertest.FreePort(t)
	voters := "controller.quorum.voters=1@" + voter
	brokertest.Start(t, t.TempDir(), append(ofController, voters, brokertest.LongSessionTimeout,
		"node.id=1", "process.roles=controller", "controller.listener.names=CONTROLLER", "listeners=CONTROLLER://"+voter)...)
	return brokertest.Start(t, t.TempDir(), append(ofBroker, voters, brokertest.LongSessionTimeout,
		"node.id=2", "process.roles=broker", "raft.addr=127.0.0.1:"+brokertest.FreePort(t))...)
}

// The standby's 14 days are more than the controller's default of 7, and less than the brokers' 30.
func TestADedicatedControllerKeepsTheBrokersRetentionInAReversal(t *testing.T) {
	t.Parallel()
	s := &reversal{
		T: t, ctx: brokertest.Context(t), east: brokerBesideController(t, nil, "log.retention.hours=720"), west: brokertest.Start(t, t.TempDir()),
	}
	s.east.Client().CreateTopic("orders", 1, 1)
	s.east.Client().Write("orders", "a")
	s.west.Mirror("m", s.east, model.MirrorSpec{})
	s.turn(s.west, func() {
		s.alter(s.west, "retention.ms", "1209600000")
		s.alter(s.west, "max.message.bytes", "5000000")
	})
	s.awaitSettings(s.east, "orders", "map[max.message.bytes:5000000]")
	require.Equal(t, s.retention(s.east), "2592000000")
}

func TestADedicatedControllerKeepsToTheBrokersKeyAndAllowlist(t *testing.T) {
	t.Parallel()
	source := brokertest.Start(t, t.TempDir())
	target := brokerBesideController(t, []string{"mirror.secret.key=one"}, "mirror.secret.key=another", "mirror.schema.registry.allowed.urls=")
	f := func(q mirrorjob.Request, want string) {
		t.Helper()
		q.Mirror, q.Create.Spec.Source = "m", []string{source.Addr}
		if _, err := brokertest.Mirrors(t, target.Addr).Run(brokertest.Context(t), q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	f(mirrorjob.Request{Create: &mirrorjob.Create{Spec: model.MirrorSpec{SchemaRegistry: "http://" + source.Addr}}},
		"add it to mirror.schema.registry.allowed.urls")
	f(mirrorjob.Request{Create: new(mirrorjob.Create), Login: mirrorjob.Login{
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "u", "sasl.password": "p",
	}}, "node 1, lacks the brokers' mirror.secret.key")
}
