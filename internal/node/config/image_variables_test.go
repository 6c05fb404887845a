package config

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Containers to which the tests add a variable.
const (
	plainContainer = "KAFKA_LISTENERS=PLAINTEXT://:9092"
	tlsContainer   = "KAFKA_LISTENERS=SSL://:9092 KAFKA_SSL_KEYSTORE_LOCATION=/k"
	saslContainer  = "KAFKA_LISTENERS=INTERNAL://:9092,CONTROLLER://:9093 KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER " +
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256"
	redpandaContainer = redpandaVariable + "=start"
)

// imageSettings returns the settings of a container as a text, or else why it does not start.
func imageSettings(t *testing.T, environ []string) (string, error) {
	t.Helper()
	u := user{environ: append(environ, "CHRONIK_IN_IMAGE=true"), root: fstest.MapFS{"conf/kafka_jaas.conf": {}}}
	c, err := u.load(t)
	if err != nil {
		return "", err
	}
	if len(c.Refusals) > 0 {
		return "", fmt.Errorf("%q", c.Refusals)
	}
	from, err := readSources(NewFlags(pflag.NewFlagSet("", pflag.ContinueOnError)), Surroundings{Environ: u.environ, Root: u.root})
	require.NoError(t, err)
	g, text := merge(from.layers...), c.ClusterID
	for _, name := range g.sorted {
		if _, known := lookup(name); known {
			text += fmt.Sprintf(" %s=%s", name, g.values[name].Text)
		}
	}
	return text, nil
}

// The variables come from the start scripts of the images. Each becomes a setting, for which the tests of the settings'
// table answer, or it stops the node.
func TestNoVariableAboutSecurityMembershipOrDataIsIgnored(t *testing.T) {
	const id = "AAECAwQFBgcICQoLDA0ODw"
	file := func(text string) string { return tempFile(t, text, 0o600) }
	f := func(container string, variables ...string) {
		t.Helper()
		without, err := imageSettings(t, strings.Fields(container))
		require.NoError(t, err)
		for _, variable := range variables {
			if with, err := imageSettings(t, append([]string{variable}, strings.Fields(container)...)); err == nil && with == without {
				t.Errorf("%s is ignored", variable)
			}
		}
	}
	// Apache and Confluent
	f(plainContainer, "CLUSTER_ID="+id, "KAFKA_OPTS=-Djava.security.auth.login.config=/j", "EXTRA_ARGS=-Djava.security.auth.login.config=/j",
		"KAFKA_OPTS=-Xmx1g -Djavax.net.ssl.trustStore=/t", "JAVA_TOOL_OPTIONS=-Djdk.tls.server.protocols=TLSv1.3",
		"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true", "KAFKA_HEAP_OPTS=-Djava.security.properties=/p",
		"KAFKA_CONFLUENT_AUTHORIZER_ACCESS_RULE_PROVIDERS=CONFLUENT", "KAFKA_LDAP_JAVA_NAMING_PROVIDER_URL=ldap://l")
	f(tlsContainer, "KAFKA_SSL_KEYSTORE_FILENAME=k", "KAFKA_SSL_TRUSTSTORE_FILENAME=t", "KAFKA_SSL_KEY_CREDENTIALS=c",
		"KAFKA_SSL_KEYSTORE_CREDENTIALS=c", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS=c", "KAFKA_LISTENER_NAME_SSL_SSL_KEYSTORE_FILENAME=k",
		"KAFKA_SSL_KEYSTORE_PASSWORD_FILE=/p", "KAFKA_CFG_SSL_CLIENT_AUTH_FILE=/a", "KAFKA_TLS_OTHER_CLIENT_AUTH=required")
	// Bitnami
	f(plainContainer, "ALLOW_PLAINTEXT_LISTENER=no", "KAFKA_CFG_LISTENERS=SSL://:9092", "KAFKA_TLS_CLIENT_AUTH=required",
		"KAFKA_CLUSTER_ID="+id, "KAFKA_KRAFT_CLUSTER_ID="+id, "KAFKA_KRAFT_CLUSTER_ID_FILE="+file(id), "KAFKA_LOGS_DIRS=/d",
		"KAFKA_INITIAL_CONTROLLERS=1@a:9093:"+id+",2@b:9093:"+id, "KAFKA_NODE_ID_COMMAND=hostname", "KAFKA_DATA_DIR=/d", "KAFKA_VOLUME_DIR=/d",
		"KAFKA_EXTRA_FLAGS=--override x=y", "KAFKA_MOUNTED_CONF_DIR=/conf", "KAFKA_OPTS_FILE="+file("-Djava.security.auth.login.config=/j"),
		"KAFKA_CERTIFICATE_PASSWORD=p")
	f("KAFKA_NODE_ID=1 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093", "KAFKA_INTER_BROKER_PASSWORD=p", "KAFKA_CONTROLLER_PASSWORD=p")
	f(tlsContainer, "KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_TLS_CLIENT_AUTH_FILE="+file("required"), "KAFKA_TLS_SSL_CLIENT_AUTH=required",
		"KAFKA_TLS_TRUSTSTORE_FILE=/t", "KAFKA_TLS_TYPE=PEM", "KAFKA_CERTIFICATE_PASSWORD=p", "KAFKA_CERTIFICATE_PASSWORD_FILE="+file("p"))
	for name := range strings.FieldsSeq("CLIENT_USERS CLIENT_PASSWORDS BROKER_USER BROKER_PASSWORD INTER_BROKER_USER INTER_BROKER_PASSWORD " +
		"CONTROLLER_USER CONTROLLER_PASSWORD") {
		f(saslContainer, kafkaPrefix+name+"=word")
		if !strings.HasPrefix(name, "BROKER_") {
			f(saslContainer, kafkaPrefix+name+"_FILE="+file("word"))
		}
	}
	// wurstmeister and Debezium
	f(plainContainer, "CUSTOM_INIT_SCRIPT=/secure.sh", "KAFKA_ZOOKEEPER_CONNECT=a:2181,b:2181", "ZOOKEEPER_CONNECT=a:2181,b:2181",
		"NODE_ID=2", "BROKER_ID=2", "NODE_ROLE=broker", "KAFKA_DATA=/d")
	// Redpanda
	f(redpandaContainer, "RP_BOOTSTRAP_USER=admin:secret", "REDPANDA_SEEDS=rp-1", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL")
	for _, property := range []string{"enable_sasl=true", "enable_sasl true", "superusers=[admin]", "admin_api_require_auth=true",
		"kafka_nodelete_topics=[a]", "delete_topic_enable=false", `admin=[{"address": "127.0.0.1"}]`, "admin[0].address=127.0.0.1",
		"node_id=2", "cluster_id=shop", "empty_seed_starts_cluster=false", "data_directory=/d", "data_directory /d", "cloud_storage_enabled=true"} {
		f(redpandaContainer, "CHRONIK_REDPANDA_COMMAND=start --set redpanda."+property)
	}
}

func TestEverySettingOfChroniksHasAVariableWithKafkasPrefix(t *testing.T) {
	for _, d := range settings.Process() {
		variable, text := kafkaPrefix+strings.TrimPrefix(Variable(d.Name), environmentPrefix), cmp.Or(d.Default, "word")
		v, err := readEnvironment(Surroundings{Environ: []string{variable + "=" + text}})
		if err != nil || v.kafka[d.Name].Origin != variable {
			t.Errorf("%s is not read: %v", variable, err)
		}
	}
}

func TestHarmlessVariablesOfImagesAreAccepted(t *testing.T) {
	for _, variable := range []string{
		"KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_JMX_PORT=9101", "KAFKA_JMX_OPTS=-Djavax.net.ssl.keyStore=/jmx", "KAFKA_JMX_PASSWORD=p",
		"KAFKA_OPTS=-Djava.security.egd=file:/dev/urandom -Djavax.net.debug=ssl -Dzookeeper.sasl.client=false -javaagent:/a.jar",
		"KAFKA_SSL_SERVICE_HOST=10.0.0.1", "KAFKA_AUTH_PORT=tcp://10.0.0.1:80", "KAFKA_BOOTSTRAP=kafka:9092", "KAFKA_LOG_LEVEL=TRACE",
		"ALLOW_PLAINTEXT_LISTENER=yes", "KAFKA_ENABLE_KRAFT=yes", "KAFKA_SKIP_KRAFT_STORAGE_INIT=true", "KAFKA_KRAFT_VERSION=1",
		"KAFKA_CLIENT_LISTENER_NAME=CLIENT", "KAFKA_CLIENT_SASL_MECHANISM=PLAIN", "KAFKA_TLS_CLIENT_AUTH=none", "KAFKA_TLS_TYPE=JKS",
		"KAFKA_ZOOKEEPER_PROTOCOL=SASL", "KAFKA_ZOOKEEPER_PASSWORD=p", "KAFKA_ZOOKEEPER_TLS_TYPE=JKS", "KAFKA_ZOOKEEPER_SASL_ENABLED=false",
		"KAFKA_CFG_LISTENERS=plaintext://:9092", "KAFKA_CLIENT_PASSWORDS_FILE=", "KAFKA_INTER_BROKER_PASSWORD=no-other-node",
	} {
		if _, err := imageSettings(t, []string{plainContainer, variable}); err != nil {
			t.Errorf("%s: %v", variable, err)
		}
	}
}
