package config

import (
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

func TestHTTPTakesSeveralPortsOfOneHost(t *testing.T) {
	if h := mustLoad(t, user{file: "http.addr=:8081, :18081\n"}).HTTP; h.Binds[0] != ":8081" || h.Further[0][0] != ":18081" {
		t.Errorf("%+v", h)
	}
	wantError(t, user{file: "http.addr=localhost:8081,:8082\n"},
		"server.properties:1: http.addr has addresses with different hosts; they may differ only in their ports")
}
