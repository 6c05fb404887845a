package config

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/testkit/require"
)

// refusal returns why a node does not start, or "".
func (u user) refusal(t *testing.T) string {
	t.Helper()
	c, err := u.load(t)
	if err == nil {
		err = c.Refused()
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// dispensable has the settings about security, membership or the place of data that a node with one PLAINTEXT listener may go
// without, by reason. Whoever adds such a setting must have it applied or refused, or give the reason here.
var dispensable = map[string]*regexp.Regexp{
	"it says how a listener with that protocol works, and listeners says that there is none": regexp.MustCompile(
		`^(ssl|sasl)\.|^connections\.max\.reauth\.ms$|^java\.security\.`),
	"it is for a port or a store that the node does not have": regexp.MustCompile(
		`^(cluster|http)\.|^remote\.storage\.(lag\.max\.ms|object\.bytes)$|^security\.inter\.broker\.protocol$`),
	"it is a detail of something that is off": regexp.MustCompile(`^audit\.log\.file\.rotate\.bytes$|^console\.ssl\.truststore\.password$`),
	"it only turns a check off":               regexp.MustCompile(`^secret\.files\.check\.enable$`),
	"it is for a part of Kafka that chronik has no need of": regexp.MustCompile(
		`^(authorizer\.)?zookeeper\.|^password\.encoder\.|^remote\.log\.storage\.manager\.|^num\.recovery\.threads\.|` +
			`^broker\.id\.generation\.enable$|^reserved\.broker\.max\.id$`),
}

// TestNoProtectiveSettingCanBeIgnored gives each setting of chronik's and of Kafka's alone, with several values. Each value
// must change the configuration or stop the node, unless it asks for what the node does anyway.
func TestNoProtectiveSettingCanBeIgnored(t *testing.T) {
	names := slices.Collect(maps.Keys(settings.Unused()))
	for _, d := range slices.Concat(settings.Broker(), settings.Process()) {
		names = append(names, d.Name)
	}
	isDispensable := func(name string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(dispensable)), func(r *regexp.Regexp) bool { return r.MatchString(name) })
	}
	without, err := typed(t, "")
	require.NoError(t, err)
	for _, name := range names {
		if !settings.IsProtective(name) || isDispensable(name) {
			continue
		}
		for _, text := range []string{"true", "7", "User:a", "com.example.Own", "2@b:9093"} {
			file := name + "=" + text
			if d, ours := lookup(name); ours && d.Default == text || (user{file: file}).refusal(t) != "" {
				continue
			}
			with, _ := typed(t, file)
			if isOpenAnyway := file == everyoneSetting+"=true"; reflect.DeepEqual(with, without) && !isOpenAnyway &&
				(text == "true" || !strings.HasSuffix(name, ".enable")) {
				t.Errorf("%s is ignored", file)
			}
		}
	}
}

// TestNoSettingOfAListenerCanMissIt gives each setting of TLS and SASL to a listener that lacks the protocol, and to misspelt ones.
func TestNoSettingOfAListenerCanMissIt(t *testing.T) {
	const listeners = "listeners=MY_OWN://localhost:1\nlistener.security.protocol.map=MY_OWN:PLAINTEXT,SSL:SSL,ELSEWHERE:SSL\n"
	for _, d := range settings.Broker() {
		if !d.PerListener || !strings.HasPrefix(d.Name, "ssl.") && !strings.HasPrefix(d.Name, "sasl.") {
			continue
		}
		texts := []string{"true", "7", "required", "file:/keys"}
		text := texts[slices.IndexFunc(texts, func(text string) bool { return d.Validate(text) == nil })]
		for owner, want := range map[string]string{
			"my_own": "asks for", "MY_OWN": "write listener.name.my_own.", "my.own": "write listener.name.my_own.",
			"my_onw": "no listener", "ssl": "no listener", "my_own.scram-sha512": "no listener or mechanism", "elsewhere": "",
		} {
			line := "listener.name." + owner + "." + d.Name + "=" + text
			if got := (user{file: listeners + line}).refusal(t); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: refusal %q, want %q", line, got, want)
			}
		}
	}
}

func TestAProtectionThatWouldNotApplyIsRefusedAndItsHarmlessTwinIsNot(t *testing.T) {
	const (
		stores   = "ssl.keystore.location=/k\nssl.truststore.location=/t\nsasl.enabled.mechanisms=SCRAM-SHA-512\n"
		required = stores + "ssl.client.auth=required\nlisteners=SASL_SSL://:1"
		jaasLine = byTokens + ofListener + "oauthbearer.sasl.jaas.config=" + kafkaSecurity + "oauthbearer.OAuthBearerLoginModule required "
	)
	for _, c := range []struct{ file, want, harmless string }{
		{"ssl.keystore.location=/k", "no listener speaks SSL", "ssl.keystore.location=/k\nlisteners=PLAINTEXT://:1,SSL://:2"},
		{"sasl.jaas.config=" + plainLine + "user_a=b;", "no listener speaks SASL", "sasl.enabled.mechanisms=PLAIN"},
		{loginFileSetting + "=" + tempFile(t, "KafkaServer { "+plainLine+"user_a=b; };", 0o600), "no listener speaks SASL",
			loginFileSetting + "=" + tempFile(t, "Client { "+plainLine+"username=a; };", 0o600)},
		{loginFileSetting + "=" + tempFile(t, "// Zo\xeb\nKafkaServer { "+plainLine+"user_a=b; };", 0o600), "no listener speaks SASL",
			loginFileSetting + "=" + tempFile(t, "// Zo\xeb\nClient { "+plainLine+"username=a; };", 0o600)},
		{"super.users=User:a", "without an authorizer", "super.users=User:a\nallow.everyone.if.no.acl.found=true"},
		{"allow.everyone.if.no.acl.found=false", "without an authorizer", authorized + "allow.everyone.if.no.acl.found=false"},
		{"schema.subject.rights=subject", "without an authorizer", "schema.subject.rights=topic"},
		{authorized + "super.users=User:a,User:b", "write User:alice;User:bob", authorized + "super.users=User:CN=a,O=b"},
		{required, "write listener.name.sasl_ssl.ssl.client.auth=required", required + ",SSL://:2"},
		{required, "or =none", required + "\nlistener.name.sasl_ssl.ssl.client.auth=none"},
		{required, "does not apply", required + ",C://:2\ncontroller.listener.names=C\nlistener.security.protocol.map=C:SSL"},
		{"ssl.client.auth=required", "no listener speaks SSL", "ssl.client.auth=none"},
		{"listener.name.plaintext.ssl.client.auth=required", "PLAINTEXT:SSL", "listener.name.plaintext.ssl.client.auth=none"},
		{"ssl.trustmanager.algorithm=Spiffe", "only the truststore", "ssl.trustmanager.algorithm=PKIX"},
		{"listener.name.ssl.ssl.provider=BCJSSE", "FIPS", "listener.name.ssl.num.network.threads=3"},
		{"ssl.engine.factory.class=a.B", "Java classes", "ssl.engine.factory.class=" + kafkaSecurity + "ssl.DefaultSslEngineFactory"},
		{"ssl.truststore.pkcs12.strict=false", "keytool -importcert", "ssl.truststore.pkcs12.strict=true"},
		{"principal.builder.class=a.B", "Java classes", "principal.builder.class=" + kafkaSecurity + "authenticator.DefaultKafkaPrincipalBuilder"},
		{"create.topic.policy.class.name=a.B", "topic policies", "create.topic.policy.class.name="},
		{"client.quota.callback.class=a.B", "kafka-configs", "metric.reporters=a.B"},
		{"audit.log.file=/a", "write audit.log.destination=file", "audit.log.file=/a\naudit.log.destination=none"},
		{"audit.log.events=denial", "no audit log", "audit.log.events=denial\naudit.log.destination=topic"},
		{"remote.log.storage.system.enable=true", remoteURL, "remote.log.storage.system.enable=false"},
		{protocolMapSetting + "=CONTROLLER:SLL", "not a protocol", protocolMapSetting + "=CONTROLLER:SSL"},
		{"node.id=1\nbroker.id=2", "different ids", "node.id=2\nbroker.id=2"},
		{"confluent.security.event.logger.enable=true", "no such setting", "confluent.security.event.logger.enable=false"},
		{"ldap.java.naming.provider.url=ldaps://a", "no such setting", "confluent.metrics.reporter.ssl.truststore.location=/t"},
		{"security.protocol=SASL_SSL", "no such setting", byScram + "security.protocol=SASL_SSL"},
		{byScram + "cluster.ssl.truststore.location=/t", "no such setting", "security.protocol=PLAINTEXT"},
		{"KAFKA_AUTHORIZER_CLASS=a.B", "this line", "KAFKA_HEAP=1g"},
		{withSASL + "sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-512", "take GSSAPI out", withSASL + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512"},
		{jaasLine + `ssl.enabled.protocols="TLSv1.3";`, "ssl.enabled.protocols in the JAAS line", jaasLine + `ssl.protocol="TLS";`},
		{jaasLine + "ssl.truststore.location=\"/a\";\n" + providerTrustSetting + "=/b", "both name", jaasLine + `ssl.truststore.location="/a";`},
	} {
		if got := (user{file: c.file}).refusal(t); !strings.Contains(got, c.want) {
			t.Errorf("%q: refusal %q, want %q", c.file, got, c.want)
		}
		if got := (user{file: c.harmless}).refusal(t); got != "" {
			t.Errorf("%q is refused: %s", c.harmless, got)
		}
	}
}

func TestAnUnknownVariableAboutSecurityIsRefused(t *testing.T) {
	const provided = "config.providers=e\nconfig.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
		"mirror.secret.key=${e:CHRONIK_MY_SECRET}"
	f := func(file string, refused bool, environ ...string) {
		t.Helper()
		if got := (user{file: file, environ: environ}).refusal(t); (got != "") != refused || strings.Contains(got, "canary") {
			t.Errorf("%s: refusal %q", environ, got)
		}
	}
	f("", true, "CHRONIK_AUTH_ENABLED=true")
	f("", true, "CHRONIK_MY_SECRET=canary")
	f(provided, false, "CHRONIK_MY_SECRET=canary")
	f("", false, "KAFKA_SECURITY_PROTOCOL=SASL_SSL", "KAFKA_SASL_PASSWORD=canary")
	f("", true, "CHRONIK_IN_IMAGE=true", "KAFKA_SECURITY_PROTOCOL=SASL_SSL")
	f("", true, "CHRONIK_IN_IMAGE=true", "KAFKA_LOGS_DIRS=/a")
	f(byScram, true, "CHRONIK_IN_IMAGE=true", "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_SASL_ENABLED_MECHANISM=PLAIN")
}

func TestADynamicSettingThatNoListenerWouldReadIsRefused(t *testing.T) {
	const own = "listener.name.sasl_ssl.plain.sasl.jaas.config"
	c := mustLoad(t, user{file: "listeners=SASL_SSL://:1\nssl.keystore.location=/k\nsasl.enabled.mechanisms=PLAIN\n" +
		own + "=" + plainLine + "user_a=b;"})
	f := func(name, text, want string) {
		t.Helper()
		if err := c.CheckDynamic(name, text); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
	f(loginSetting, plainLine+"user_a=c;", "has started with "+own)
	f(own, plainLine+"user_a=c;", "")
	f(clientAuthSetting, "required", "does not apply to listener SASL_SSL")
	f("listener.name.sasl_ssl.ssl.client.auth", "required", "")
	f("ssl.enabled.protocols", "TLSv1.3", "")
}

func TestTheMetadataIsWhereItsSettingSays(t *testing.T) {
	logs, metadata := t.TempDir(), t.TempDir()
	u := user{file: "log.dirs=" + logs + "\nmetadata.log.dir=" + metadata}
	f := func(u user, wantData, wantLogs string) {
		t.Helper()
		if c := mustLoad(t, u); c.DataDir != wantData || !slices.Equal(c.LogDirs, []string{wantLogs}) {
			t.Errorf("%+v: data in %s, logs in %s", u, c.DataDir, c.LogDirs)
		}
	}
	f(u, metadata, logs)
	f(user{file: "log.dir=" + logs + "\nmetadata.log.dir=" + metadata}, metadata, logs)
	f(user{file: "metadata.log.dir=" + metadata}, metadata, metadata)
	f(user{file: u.file, args: []string{"--data-dir=/d"}}, "/d", logs)

	require.NoError(t, os.WriteFile(filepath.Join(logs, datadir.MetaFile), []byte("version=1\nnode.id=1\ncluster.id=a\n"), 0o600))
	f(u, logs, logs) // Kafka's, which is yet to be adopted
	const ours = "version=2\nsoftware=chronik\nnode.id=1\ndirectory.id=0T2Lw2m4QpaI3uE9v8T1yQ\n"
	require.NoError(t, os.WriteFile(filepath.Join(logs, datadir.MetaFile), []byte(ours+"directory.role=log\n"), 0o600))
	f(u, metadata, logs)
	require.NoError(t, os.WriteFile(filepath.Join(logs, datadir.MetaFile), []byte(ours), 0o600))
	stops(t, u, "the node's metadata is in "+logs)
}
