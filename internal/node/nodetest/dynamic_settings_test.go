package nodetest_test

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// alterNode sets name=value, or with an empty value removes it, for a broker or with "" for all.
func alterNode(t *testing.T, via kmsg.Requestor, node string, validateOnly bool, changes ...string) error {
	t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: node}
	for _, change := range changes {
		name, value, _ := strings.Cut(change, "=")
		op := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
		if value == "" {
			op.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, op)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources, request.ValidateOnly = append(request.Resources, resource), validateOnly
	response, err := request.RequestWith(brokertest.Context(t), via)
	require.NoError(t, err)
	if r := response.Resources[0]; r.ErrorCode != 0 {
		return fmt.Errorf("%w %s", kerr.ErrorForCode(r.ErrorCode), *r.ErrorMessage)
	}
	return nil
}

func refusedWith(t *testing.T, err error, want string) {
	t.Helper()
	if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), saslSecret) {
		t.Errorf("got %v, want INVALID_REQUEST with %q", err, want)
	}
}

// presents checks that a new connection gets a certificate.
func (s tlsBroker) presents(t *testing.T, want certtest.Pair) {
	t.Helper()
	pair, err := tls.X509KeyPair([]byte(want.Certificate), []byte(want.Key))
	require.NoError(t, err)
	c, err := (&tls.Dialer{Config: s.client(t, nil)}).DialContext(brokertest.Context(t), "tcp", s.Addr)
	require.NoError(t, err)
	defer c.Close()
	if !c.(*tls.Conn).ConnectionState().PeerCertificates[0].Equal(pair.Leaf) {
		t.Error("the listener presents another certificate")
	}
}

func TestKeystoreChangesAtRunTime(t *testing.T) {
	t.Parallel()
	const own = "listener.name.ssl.ssl.keystore."
	s, name := tlsBroker{authority: certtest.NewAuthority(t, "ca"), dir: t.TempDir()}, pkix.Name{CommonName: "node"}
	write := func(file string, p certtest.Pair) string { return certtest.Write(t, s.dir, file, p.Certificate, p.Key) }
	first, second, third := s.authority.Issue(t, name), s.authority.Issue(t, name), s.authority.Issue(t, name)
	data, static, next := t.TempDir(), write("static.pem", first), write("next.pem", second)
	given := []string{"listeners=SSL://127.0.0.1:0", "ssl.keystore.location=" + static}
	restart := func(more ...string) *testclient.Client {
		if s.Broker != nil {
			s.Stop()
		}
		s.Broker = brokertest.StartLogged(t, data, slog.New(slog.DiscardHandler), append(more, given...)...)
		return s.Client(kgo.DialTLSConfig(s.client(t, nil)))
	}
	c := restart()

	for change, want := range map[string]string{
		"ssl.keystore.location=" + next:                      "only for one listener",
		"listener.name.SSL.ssl.keystore.location=" + next:    "write " + own + "location",
		"listener.name.other.ssl.keystore.location=" + next:  "no such listener",
		own + "location=" + filepath.Join(s.dir, "none.pem"): "cannot be read",
		own + "key=" + saslSecret:                            "leave one of them out",
		"ssl.client.auth=required":                           "no truststore",
		own + "location=" + write("other.pem", s.authority.Issue(t, pkix.Name{CommonName: "other"})):        "ssl.allow.dn.changes",
		own + "location=" + write("old.pem", s.authority.IssueUntil(t, name, time.Now().Add(-time.Minute))): "valid only",
	} {
		refusedWith(t, alterNode(t, c, "1", false, change), want)
	}
	refusedWith(t, alterNode(t, c, "", false, own+"location="+next), "broker id must be specified")
	refusedWith(t, alterNode(t, c, "1", false, "ssl.client.auth=required", "listener.name.ssl.ssl.truststore.certificates="+s.authority.PEM),
		"started without security")
	require.NoError(t, alterNode(t, c, "1", true, own+"location="+next))
	s.presents(t, first)

	require.NoError(t, alterNode(t, c, "1", false, own+"location="+next))
	s.presents(t, second)
	require.NoError(t, os.Rename(write("new.pem", third), next))
	require.NoError(t, alterNode(t, c, "1", false, own+"location="+next)) // the same path reloads
	s.presents(t, third)

	require.NoError(t, os.Remove(static)) // the stored location is enough to start
	restart()
	s.presents(t, third)

	write("static.pem", first)
	require.NoError(t, os.Remove(next)) // the configured one does not stand in for it, unless the operator says so
	s.Stop()
	s.Broker = nil
	err := brokertest.LaunchWith(t, data, broker.Options{Logger: slog.New(slog.DiscardHandler)}, given...).Ended()
	if err == nil || !strings.Contains(err.Error(), "next.pem") || !strings.Contains(err.Error(), "dynamic.listener.config.enable=false") {
		t.Errorf("the start ends with %v", err)
	}
	c = restart("dynamic.listener.config.enable=false")
	s.presents(t, first)
	admin := strings.TrimSuffix(strings.TrimPrefix(s.ConsoleURL(), "http://"), "/")
	if brokertest.Metric(t, admin, "chronik_dynamic_config_unapplied") != 1 || !strings.Contains(brokertest.Page(t,
		"http://"+admin+"/debug/host"), "TLS of listener SSL") {
		t.Error("the node does not say that it cannot apply the location")
	}
	require.NoError(t, alterNode(t, c, "1", false, own+"location="))
	if n := brokertest.Metric(t, admin, "chronik_dynamic_config_unapplied"); n != 0 {
		t.Errorf("%v parts are unapplied", n)
	}
}

func TestLoginsChangeAtRunTime(t *testing.T) {
	t.Parallel()
	const line = "listener.name.sasl_plaintext.plain.sasl.jaas.config="
	const module = line + "org.apache.kafka.common.security.plain.PlainLoginModule required "
	data, secrets, log := t.TempDir(), t.TempDir(), new(logtest.Buffer)
	certtest.Write(t, secrets, "carol", "filed-"+saslSecret)
	b := new(saslBroker)
	restart := func(more ...string) *testclient.Client {
		if b.Broker != nil {
			b.Stop()
		}
		b.Broker = brokertest.StartLogged(t, data, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})), append(more,
			"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN", saslUsers("sasl_plaintext"),
			"connection.failed.authentication.delay.ms=0", "audit.log.destination=file",
			"initial.scram.credentials=SCRAM-SHA-512=[name=first,password="+saslSecret+"]", "config.providers=dir",
			"config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider",
			"config.providers.dir.param.allowed.paths="+secrets)...)
		return b.Client(kgo.SASL(saslPlain("bob")))
	}
	c, first := restart(), saslLogin{"SCRAM-SHA-512", "first", saslSecret}.franz()
	carol := saslLogin{"PLAIN", "carol", "filed-" + saslSecret}.franz()
	ofKept, ofRemoved := b.session(t, saslPlain("bob")), b.session(t, saslPlain("alice"))

	refusedWith(t, alterNode(t, c, "1", false, module+`user_bob="`+saslSecret), "sasl.jaas.config")
	refusedWith(t, alterNode(t, c, "1", false, module+";"), "PLAIN has no users")
	refusedWith(t, alterNode(t, c, "1", false, "sasl.enabled.mechanisms=PLAIN,GSSAPI"), "keytab")
	refusedWith(t, alterNode(t, c, "1", false, module+`user_a="${dir:`+data+`:audit.log}";`), "does not allow that path")
	refusedWith(t, alterNode(t, c, "1", false, "sasl.kerberos.service.name=${dir:"+secrets+":carol}"), "only passwords")
	b.expect(t, first, kerr.UnsupportedSaslMechanism)

	require.NoError(t, alterNode(t, c, "1", false, "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		module+`user_bob="`+saslSecret+`" user_carol="${dir:`+secrets+`:carol}";`))
	b.expect(t, carol, nil)
	b.expect(t, first, nil)
	if kept, removed := saslServed(ofKept), saslServed(ofRemoved); !kept || removed {
		t.Errorf("the connection of a user that stays is served: %t; that of a removed one: %t", kept, removed)
	}
	b.expect(t, saslPlain("alice"), kerr.SaslAuthenticationFailed)
	deleted, err := c.Admin.AlterUserSCRAMs(brokertest.Context(t), []kadm.DeleteSCRAM{{User: "first", Mechanism: kadm.ScramSha512}}, nil)
	require.NoError(t, cmp.Or(err, deleted.Error()))
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.IncludeSynonyms, ask.Resources = true, []kmsg.DescribeConfigsRequestResource{{ResourceType: 4, ResourceName: "1"}}
	described, err := ask.RequestWith(brokertest.Context(t), c)
	require.NoError(t, err)
	if !slices.ContainsFunc(described.Resources[0].Configs, func(s kmsg.DescribeConfigsResponseResourceConfig) bool {
		return s.Name+"=" == line && s.IsSensitive && s.Source == kmsg.ConfigSourceDynamicBrokerConfig && len(s.ConfigSynonyms) == 2
	}) {
		t.Error("the JAAS line is not described as a dynamic secret above a static one")
	}

	restart()
	b.expect(t, carol, nil)
	b.expect(t, saslPlain("alice"), kerr.SaslAuthenticationFailed)
	b.expect(t, first, kerr.SaslAuthenticationFailed) // the first user does not come back
	c = restart("dynamic.listener.config.enable=false")
	b.expect(t, saslPlain("alice"), nil)
	require.NoError(t, alterNode(t, c, "1", false, line))
	restart()
	b.expect(t, saslPlain("alice"), nil)
	b.expect(t, carol, kerr.SaslAuthenticationFailed)

	b.Stop()
	audit, err := os.ReadFile(filepath.Join(data, "audit.log"))
	require.NoError(t, err)
	for name, text := range map[string][]byte{"audit log": audit, "log": []byte(log.String()), "description": described.AppendTo(nil)} {
		if bytes.Contains(text, []byte(saslSecret)) || !bytes.Contains(text, []byte("plain.sasl.jaas.config")) {
			t.Errorf("the %s has a secret, or lacks the setting:\n%q", name, text)
		}
	}
}

// isAdmitted reports whether a node serves a new connection.
func isAdmitted(t *testing.T, b *brokertest.Broker) bool {
	t.Helper()
	c, err := new(net.Dialer).DialContext(brokertest.Context(t), "tcp", b.Addr)
	require.NoError(t, err)
	defer c.Close()
	_, _ = c.Write(brokertest.Frame(new(kmsg.ApiVersionsRequest), 1)) // if it fails, so does the read
	_, err = c.Read(make([]byte, 1))
	return err == nil
}

func TestConnectionLimitsChangeAtRunTimeOnAllNodes(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "initial.scram.credentials=SCRAM-SHA-256=[name=first,password=p]")
	via, third := c.Client().Broker(1), c.Nodes[2]
	if users := third.Image().Users.Names(); !slices.Equal(users, []string{"first"}) {
		t.Errorf("the users are %v", users)
	}
	refusedWith(t, alterNode(t, via, "", false, "max.connections.per.ip=0"), "nobody could connect")
	refusedWith(t, alterNode(t, via, "3", false, "max.connections.per.ip=0"), "nobody could connect")
	refusedWith(t, alterNode(t, via, "3", false, "sasl.enabled.mechanisms=PLAIN"), "only that broker")
	require.NoError(t, alterNode(t, via, "3", false, "sasl.enabled.mechanisms="))
	require.NoError(t, alterNode(t, via, "1", false, "listener.name.plaintext.max.connections=1000"))
	if !saslServed(third.Raw(t)) { // takes the one place
		t.Fatal("node 3 does not serve")
	}
	require.NoError(t, alterNode(t, via, "", false, "listener.name.plaintext.max.connections=1", "log.cleaner.backoff.ms=100"))
	require.Until(t, "node 3 refuses connections", func() bool { return !isAdmitted(t, third) })
	if !isAdmitted(t, c.Nodes[0]) {
		t.Error("node 1 does not keep its own limit")
	}
	require.NoError(t, alterNode(t, via, "", false, "listener.name.plaintext.max.connections="))
	require.Until(t, "node 3 accepts connections", func() bool { return isAdmitted(t, third) })
}

func TestCleanerBackoffChangesAtRunTime(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "log.cleaner.backoff.ms=3600000")
	b.Client().CreateTopic("t", 1, 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	require.NoError(t, alterNode(t, b.Client(), "", false, "log.cleaner.backoff.ms=1"))
	producer, written := b.Client(), 0
	require.Until(t, "the log is compacted", func() bool {
		producer.Send(&kgo.Record{Topic: "t", Key: []byte("k"), Value: fmt.Append(nil, written)})
		written++
		return b.Client(kgo.ConsumeTopics("t")).ReadSorted(1)[0] != "0"
	})
}

// librdkafka's own tests alter this setting on a broker without SASL, with both APIs.
func TestHarmlessSettingsAreAcceptedWithAWarning(t *testing.T) {
	t.Parallel()
	const name, ofListener = "sasl.kerberos.min.time.before.relogin", "listener.name.ssl.ssl.protocol"
	var logs logtest.Buffer
	s := tlsBroker{authority: certtest.NewAuthority(t, "ca"), dir: t.TempDir()}
	pair := s.authority.Issue(t, pkix.Name{CommonName: "node"})
	s.Broker = brokertest.StartLogged(t, t.TempDir(), logs.Logger(slog.LevelWarn), "listeners=SSL://127.0.0.1:0",
		"ssl.keystore.location="+certtest.Write(t, s.dir, "node.pem", pair.Certificate, pair.Key))
	c := s.Client(kgo.DialTLSConfig(s.client(t, nil)))

	replaced, err := c.Admin.AlterBrokerConfigsState(brokertest.Context(t), []kadm.AlterConfig{{Name: name, Value: new("58000")}}, 1)
	require.NoError(t, err)
	require.NoError(t, replaced[0].Err)
	require.NoError(t, alterNode(t, c, "1", false, name+"=58000", ofListener+"=TLSv1.2", "listener.name.ssl.ssl.enabled.protocols=TLSv1.3"))
	require.NoError(t, alterNode(t, c, "", false, "metric.reporters=com.example.Reporter"))
	refusedWith(t, alterNode(t, c, "1", false, name+"=soon"), "not a whole number")
	refusedWith(t, alterNode(t, c, "", false, name+"=1"), "broker id must be specified")
	refusedWith(t, alterNode(t, c, "1", false, "ssl.provider=BCJSSE"), "not served")

	described, err := c.Admin.DescribeBrokerConfigs(brokertest.Context(t), 1)
	require.NoError(t, err)
	for setting, want := range map[string]string{name: "58000", ofListener: "TLSv1.2", "metric.reporters": "com.example.Reporter"} {
		if !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == setting && c.MaybeValue() == want }) {
			t.Errorf("%s is not described as %s", setting, want)
		}
		if n := logs.Count("setting=" + setting + " "); n != 1 {
			t.Errorf("%d warnings of %s:\n%s", n, setting, logs.String())
		}
	}
	s.presents(t, pair)
}
