package settings

import (
	"regexp"
	"slices"
	"strings"
)

// IsProtective reports whether a name is about security, membership or the place of data. Such a setting is applied, or
// the node does not start. It goes by the words of the name, so it also covers other software's settings and variables,
// such as confluent.security.event.logger.enable or KAFKA_TLS_CLIENT_AUTH.
func IsProtective(name string) bool { return protectiveWords.MatchString(normalizeName(name)) }

var (
	protectiveWords = regexp.MustCompile(`(^|\.)(` + strings.Join([]string{
		// Who gets in, and who may do what.
		`m?tls|ssl|sasl|jaas|security|secure|kerberos|krb5|ldap|oauth\w*|oidc|scram|(re)?auth\w*|acls?|rbac|super\.?users?|principals?|audit`,
		`(key|trust)stores?|certificates?|passwords?|secrets?|tokens?|encrypt\w*|fips|policy\.class|anonymous|allow\.everyone`,
		// Which cluster the node belongs to.
		`(node|broker|cluster)\.id|process\.roles|peers|voters|quorum\.bootstrap|zookeeper\.connect`,
		// Where data is kept.
		`(log|data|metadata|storage)\.?dir(s|ectory|ectories)?$|remote\.(log\.)?storage|tier\.(enable|feature|backend)`,
	}, "|") + `)(\.|$)`)

	// ofPlugins matches the settings with which parts of a Kafka broker that chronik lacks connect to something else, or keep their
	// own topics. They say nothing about who gets into the node.
	ofPlugins = regexp.MustCompile(`(^|\.)(reporters?|exporters?|interceptors?|jmx|log4j|license|telemetry)\.|\.log(ger)?\.level$|` +
		`\.topic\.(replicas|replication\.factor)$|^(producer|consumer|zookeeper|kafka\.rest|cruise\.control|schema\.registry)\.`)
	// ofClients matches the settings with which a client logs in. People put them beside those of the broker.
	ofClients = regexp.MustCompile(`^(security\.protocol|sasl\.mechanisms?|ssl\.(ca|certificate|key)\.(location|pem))$|` +
		`(^|\.)(user(name)?|password|passphrase|secret|credential)s?(\.file)?$`)
	// switches matches the settings that turn something on.
	switches = regexp.MustCompile(`(^|\.)(enabled?|required?|feature|protocol)(\.|$)|^(use\.)?(ssl|tls|sasl)$`)
)

const noClasses = "chronik runs no Java classes, so "

// indispensable has the settings without effect that a node cannot just go without: the values that ask for nothing more
// than chronik does, and what to say about any other.
var indispensable = map[string]struct {
	harmless []string
	refusal  string
}{
	"alter.config.policy.class.name": {nil, noClasses + "the policy would not be enforced: leave it out, and use chronik's topic policies"},
	"create.topic.policy.class.name": {nil, noClasses + "the policy would not be enforced: leave it out, and use chronik's topic policies"},
	"client.quota.callback.class":    {nil, noClasses + "its quotas would not be enforced: leave it out, and set quotas with kafka-configs"},
	"security.providers":             {nil, noClasses + "they would not be used: leave it out; for FIPS mode, set GODEBUG=fips140=only"},
	"ssl.provider":                   {[]string{"SunJSSE"}, ownTLS + ": leave it out; for FIPS mode, set GODEBUG=fips140=only"},
	"ssl.engine.factory.class": {
		[]string{"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}, noClasses + "it would not be used: leave it out",
	},
	"ssl.trustmanager.algorithm": {
		[]string{"PKIX", "SunPKIX", "SunX509", "X509", "X.509"}, "only the truststore decides whom chronik trusts: leave it out",
	},
	"ssl.truststore.pkcs12.strict": {
		[]string{"true"}, "a truststore trusts only what it does in Java: leave it out, and import the CAs that you need with keytool -importcert",
	},
	"delegation.token.master.key":         {nil, "it has a new name: write delegation.token.secret.key"},
	"zookeeper.metadata.migration.enable": {[]string{"false"}, "chronik cannot migrate from ZooKeeper: finish that with Kafka, and leave it out"},
	"rsm.config.encryption.enabled": {
		[]string{"false"}, "there are no plugins for tiered storage: leave it out, and set remote.storage.encryption",
	},
}

// WhyNotIgnored returns the cause and the remedy, if a node must not start with a setting that chronik does not have. It returns ""
// if the node is as safe without the setting. With forClients, a client's login counts as harmless; otherwise it is taken for
// an attempt to protect the node.
func WhyNotIgnored(name, value string, forClients bool) string {
	name, value = withoutListener(name), strings.TrimSpace(value)
	isOneOf := func(values ...string) bool {
		return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, value) })
	}
	rule, listed := indispensable[name]
	_, kafkas := UnusedReason(name)
	switch plain := normalizeName(name); {
	case value == "", listed && isOneOf(rule.harmless...):
		return ""
	case listed:
		return rule.refusal
	case kafkas, !IsProtective(name), ofPlugins.MatchString(plain), forClients && ofClients.MatchString(plain),
		switches.MatchString(plain) && isOneOf("false", "no", "PLAINTEXT"):
		return ""
	}
	return "chronik has no such setting, and by its name it is about security, membership or the place of data: " +
		"leave it out, or write one of those that `chronik-server config describe` lists"
}

// withoutListener removes the prefix of a listener, and of its mechanism, from a name.
func withoutListener(name string) string {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return name
	}
	_, rest, _ = strings.Cut(rest, ".")
	for tail := rest; tail != ""; _, tail, _ = strings.Cut(tail, ".") {
		if _, kafkas := lookupReason(unusedTable, tail); kafkas {
			return tail
		}
	}
	return rest
}
