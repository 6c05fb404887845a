package config

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestFlushingByNumberOrTimeIsWarnedOf(t *testing.T) {
	f := func(file string, want ...string) {
		t.Helper()
		if c := mustLoad(t, user{file: file}); !slices.Equal(c.Warnings, want) {
			t.Errorf("%q: warnings %q, want %q", file, c.Warnings, want)
		}
	}
	const sentence = " set: records are acknowledged before they are on the disk, and a crash of the machine can lose them; by default, " +
		"every record is fsynced first"
	f("log.flush.interval.messages=10000\nlog.flush.interval.ms=1000\n",
		"server.properties:1: log.flush.interval.messages and log.flush.interval.ms are"+sentence)
	f("log.flush.interval.messages=1\nlog.flush.interval.ms=1000\n", "server.properties:2: log.flush.interval.ms is"+sentence)
	f("log.flush.scheduler.interval.ms=1000\n", "server.properties:1: log.flush.scheduler.interval.ms is"+sentence)
	f("log.flush.interval.messages=1\nlog.flush.interval.ms=9223372036854775807\nlog.flush.scheduler.interval.ms=2000\n")
	f("log.flush.offset.checkpoint.interval.ms=1000\n")
}

func TestPortsThatAreOpenToOtherMachinesAreWarnedOf(t *testing.T) {
	f := func(want string, u user) {
		t.Helper()
		c, err := u.load(t)
		require.NoError(t, err)
		if want != "" {
			want = "clients on other machines need not authenticate, and may read, write and delete everything, at " + want +
				": listen on localhost, or use SASL_SSL, or SSL with ssl.client.auth=required (chronik-server init sets that up)"
		}
		if got := append(c.Warnings, "")[0]; got != want {
			t.Errorf("%+v: %q, want %q", u, got, want)
		}
	}
	f("", user{})
	f("", user{file: "listeners=PLAINTEXT://127.0.0.1:1,B://[::1]:2,C://localhost:3\n" +
		"listener.security.protocol.map=B:PLAINTEXT,C:PLAINTEXT\n"})
	f("PLAINTEXT (:9092)", user{args: []string{"--advertised-addr=a.example"}})
	f("PLAINTEXT (0.0.0.0:1), C (10.0.0.1:3)",
		user{file: "listeners=PLAINTEXT://0.0.0.0:1,B://localhost:2,C://10.0.0.1:3\n" +
			"listener.security.protocol.map=B:PLAINTEXT,C:PLAINTEXT\n"})
	const ssl = "listeners=SSL://:1\nssl.keystore.location=/k.pem\nssl.truststore.location=/t.pem\nssl.client.auth="
	f("SSL (:1)", user{file: ssl + "none\n"})
	f("SSL (:1)", user{file: ssl + "requested\n"})
	f("", user{file: ssl + "required\n"})
	f("", user{file: "listeners=SASL_SSL://:1\nssl.keystore.location=/k.pem\nsasl.enabled.mechanisms=SCRAM-SHA-256\n"})
}

func TestWaysAroundTheProtectionAreWarnedOf(t *testing.T) {
	warns(t, user{file: byScram + "listeners=SASL_PLAINTEXT://:1\n"}, "logins cross the network without TLS at SASL_PLAINTEXT (:1)")
	warns(t, user{file: byTokens + "sasl.oauthbearer.jwks.endpoint.url=http://id.example/keys\n"}, "can log in as anybody")

	warns(t, user{file: "admin.addr=:2\n"}, "pages at :2 are open to other machines")
	warns(t, user{file: "admin.addr=:2\nadmin.ssl.keystore.location=/k\n"}, "pages at :2 are open to other machines")
	warns(t, user{file: "admin.addr=:2\nadmin.token.file=/t\n"}, "crosses the network without TLS at :2")
	warns(t, user{file: "admin.addr=:2\nadmin.token.file=/t\nadmin.ssl.keystore.location=/k\n"})

	const private = "node.id=1\npeers=2@localhost:3\nraft.addr=10.0.0.1:2\n"
	warns(t, user{file: private})
	warns(t, user{file: private + byScram + "cluster.ssl.required=false\n"}, "keeps the cluster port 10.0.0.1:2 open")
	warns(t, user{file: private + byScram + certified})
}

func TestBatchesThatCanNeverArriveAreWarnedOf(t *testing.T) {
	c := mustLoad(t, user{file: "message.max.bytes=2000000000\n"})
	want := []string{"message.max.bytes (2000000000) is above socket.request.max.bytes (104857600), so that such a batch can never be " +
		"sent; raise the latter"}
	if !slices.Equal(c.Warnings, want) {
		t.Errorf("warnings %q, want %q", c.Warnings, want)
	}
}
