package config

import (
	"fmt"
	"strings"
	"testing"
)

const withHTTP = "http.addr=localhost:8081\n"

func TestHTTPNeedsALoginWhereAListenerDoes(t *testing.T) {
	f := func(file, listener string, anonymous, logins bool) {
		t.Helper()
		if h := mustLoad(t, user{file: withHTTP + file}).HTTP; h.Listener.Name != listener || h.Anonymous != anonymous || h.TakesLogins != logins {
			t.Errorf("%q: %+v", file, h)
		}
	}
	const certificates = "http.ssl.keystore.location=/k\nhttp.ssl.truststore.location=/t\n"
	f("", "PLAINTEXT", true, false)
	f(certificates, "PLAINTEXT", false, false)
	f(listenersAB("PLAINTEXT", "SASL_PLAINTEXT"), "B", false, true)
	f(listenersAB("PLAINTEXT", "SASL_PLAINTEXT")+"http.anonymous.enable=true\n", "B", true, true)
	f(listenersAB("SASL_PLAINTEXT", "SASL_SSL")+"http.listener.name=a\n", "A", false, true)
	f(listenersAB("SSL", "SSL")+"listener.name.a.ssl.client.auth=required\n"+certificates, "B", false, false)
	for _, file := range []string{"", "http.addr=none\n"} {
		if h := mustLoad(t, user{file: file}).HTTP; h != nil {
			t.Errorf("%q: %+v", file, h)
		}
	}
}

func TestHTTPMistakesAreExplained(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		if _, err := (user{file: file}).load(t); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", file, err, want)
		}
	}
	f(withHTTP+"http.trusted.proxies=proxy", `http.trusted.proxies: "proxy" is not an address`)
	f("admin.allowed.hosts=a.example:19092", "without a port")
	f("http.addr=8081", "host:port")
	f("http.addr=:9092", "http.addr and listener PLAINTEXT share port 9092")
	f("http.addr=:19092", "http.addr and admin.addr share port 19092")
	f(withHTTP+"http.listener.name=b\n", "no listener for clients is called b")
	f(withHTTP+listenersAB("PLAINTEXT", "SASL_SSL")+"listener.name.b.ssl.client.auth=required\nhttp.listener.name=B", "nobody could log in")
	warns(t, user{file: "http.addr=:8081\n"}, "without a login")
}

func TestHTTPMemoryFollowsThatOfRequests(t *testing.T) {
	for file, mib := range map[string]int64{
		"queued.max.request.bytes=134217728": 64, "queued.max.request.bytes=33554432": 32, "http.max.bytes.per.user=104857600": 100,
		"queued.max.request.bytes=67108864": 48,
	} {
		if got := mustLoad(t, user{file: file}).HTTPUserBytesMax; got != mib<<20 {
			t.Errorf("%s: %d", file, got)
		}
	}
}

func TestTheAdminListenersHosts(t *testing.T) {
	c := mustLoad(t, user{file: "admin.allowed.hosts=A.example, b.example\nconsole.url=https://c.example/kafka\n"})
	if got := strings.Join(c.Admin.Hosts, " "); !strings.HasPrefix(got, "a.example b.example") || !strings.Contains(got, " c.example") {
		t.Error(got)
	}
}

func TestHTTPAddressesHaveTheirOwnHostsAndServices(t *testing.T) {
	f := func(u user, want string) {
		t.Helper()
		if got := fmt.Sprint(mustLoad(t, u).HTTP.Addresses); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	f(user{file: "http.addr=:8081, :18081\n"}, "[{[:8081] } {[:18081] }]")
	f(user{file: "http.addr=schemas://:8081,records://127.0.0.1:8082\n"}, "[{[:8081] schemas} {[127.0.0.1:8082] records}]")
	redpanda := func(flags string) user {
		return user{environ: []string{"CHRONIK_IN_IMAGE=true", redpandaVariable + "=redpanda start " + flags}}
	}
	f(redpanda(""), "[{[:8081] schemas}]")
	f(redpanda("--pandaproxy-addr 127.0.0.1 --schema-registry-addr 0.0.0.0:8081"), "[{[0.0.0.0:8081] schemas} {[127.0.0.1:8082] records}]")
	f(redpanda("--schema-registry-addr a://0.0.0.0:8081,b://127.0.0.1:18081"), "[{[0.0.0.0:8081] schemas} {[127.0.0.1:18081] schemas}]")
	warns(t, user{file: "http.addr=localhost:8081,:8082\n"}, "at :8082 may read and write all records and schemas,")
	warns(t, user{file: "http.addr=records://localhost:8082,schemas://:8081\n"}, "at :8081 may read and write all schemas,")
	wantError(t, user{file: "http.addr=schemas://:8081,records://localhost:8081\n"},
		"server.properties:1: http.addr and another of its addresses share port 8081; give each a port of its own")
	wantError(t, user{file: "http.addr=schema://:8081\n"}, `server.properties:1: http.addr: "schema://:8081" is not of the form `+
		"host:port, schemas://host:port or records://host:port, nor is it none")
}
