package nodetest_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

var saslStrangers = flag.Int("sasl.strangers", 200, "how many connections stay unauthenticated beside a client that works")

// saslStages are the places at which a connection can stop short of a login.
var saslStages = []func(*brokertest.Raw){
	func(*brokertest.Raw) {},
	func(c *brokertest.Raw) { c.Ask(kmsg.NewPtrApiVersionsRequest()) },
	func(c *brokertest.Raw) { saslHandshake(c, "PLAIN") },
	func(c *brokertest.Raw) {
		saslHandshake(c, "SCRAM-SHA-256")
		c.Ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=alice,r=abc")})
	},
}

func TestSASLServesNoRequestBeforeTheLogin(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	served := b.Raw(t).Ask(kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse).ApiKeys
	if len(served) == 0 {
		t.Fatal("ApiVersions is not served")
	}
	for _, api := range served {
		key := kmsg.Key(api.ApiKey)
		if key == kmsg.ApiVersions || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
			continue
		}
		t.Run(key.Name(), func(t *testing.T) {
			request := key.Request()
			request.SetVersion(min(api.MaxVersion, request.MaxVersion()))
			for _, reach := range saslStages {
				c := b.Raw(t)
				reach(c)
				c.Send(brokertest.Frame(request, 1))
				c.Closed()
			}
		})
	}
}

// The right password comes without a handshake, or in one write with a wrong one before it.
func TestSASLGivesAConnectionOneTryAfterAHandshake(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	handshake := brokertest.Frame(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}, 1)
	right := brokertest.Frame(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00alice\x00" + saslSecret)}, 1)
	wrong := brokertest.Frame(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00alice\x00not-" + saslSecret)}, 1)
	f := func(want bool, frames ...[]byte) {
		t.Helper()
		c := b.Raw(t)
		c.Send(slices.Concat(frames...))
		for range frames {
			c.Receive()
		}
		if got := saslServed(c); got != want {
			t.Errorf("served: %t", got)
		}
	}
	f(true, handshake, right)
	f(false, right)
	f(false, handshake, wrong, right)
	f(false, handshake, wrong, handshake, right)
}

// Strangers stop at every stage, within a frame that they claim to be large. Together they claim
// more than the broker's budget for requests. With -v the test reports what they cost.
func TestSASLStrangersDoNotDisturb(t *testing.T) {
	b, admin := &brokertest.Broker{Addr: "127.0.0.1:" + brokertest.FreePort(t), T: t}, "127.0.0.1:"+brokertest.FreePort(t)
	brokertest.StartProcess(t, brokertest.Build(t), "--data-dir", t.TempDir(), "--admin-addr", admin, "-o", "listeners=SASL_PLAINTEXT://"+b.Addr,
		"-o", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256", "-o", saslUsers("sasl_plaintext"),
		"-o", "queued.max.request.bytes=2097152", "-o", "socket.request.max.bytes=2097152")
	newClient := func() *testclient.Client {
		return b.Client(kgo.SASL(saslPlain("alice")), kgo.DefaultProduceTopic("t"), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0))
	}
	work := func(when string, c *testclient.Client) {
		ctx, took := brokertest.Context(t), make([]time.Duration, max(20, *saslStrangers/10))
		for i := range took {
			began := time.Now()
			if err := c.ProduceSync(ctx, kgo.SliceRecord(make([]byte, 1000))).FirstErr(); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			took[i] = time.Since(began)
		}
		slices.Sort(took)
		t.Logf("%s: produce p50 %v, p99 %v; %.0f MiB resident, %.0f open files", when, took[len(took)/2], took[len(took)*99/100],
			brokertest.Metric(t, admin, "process_resident_memory_bytes")/(1<<20), brokertest.Metric(t, admin, "process_open_fds"))
	}
	early := newClient()
	work("alone", early)
	for i := range *saslStrangers {
		c := b.Raw(t)
		saslStages[i%len(saslStages)](c)
		c.Send(claim(60_000, header(int16(kmsg.SASLAuthenticate), 1)...))
	}
	last := b.Raw(t)
	work("among strangers", early)
	work("a new client among them", newClient())
	// Had the clients been served only once the strangers' time was up, this one's would be up too.
	if _, err := saslExchange(t, last, saslPlain("bob")); err != nil {
		t.Error(err)
	}
}
