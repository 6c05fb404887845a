package settings

const removedReason = "Kafka itself has removed it"

// obsoleteTable holds the settings of older brokers, from Kafka 0.8 on, with the reason why each does nothing. Kafka 4.4
// ignores them, but configuration files still contain them.
var obsoleteTable = []reasonGroup{
	{"ZooKeeper has gone from Kafka too, with version 4.0", []string{
		"authorizer.zookeeper.connection.timeout.ms", "authorizer.zookeeper.max.in.flight.requests",
		"authorizer.zookeeper.session.timeout.ms", "authorizer.zookeeper.url", "zookeeper.client.secure", "zookeeper.clientCnxnSocket",
		"zookeeper.connect", "zookeeper.connection.timeout.ms", "zookeeper.max.in.flight.requests",
		"zookeeper.metadata.migration.enable", "zookeeper.metadata.migration.min.batch.size", "zookeeper.session.timeout.ms",
		"zookeeper.set.acl", "zookeeper.ssl.cipher.suites", "zookeeper.ssl.ciphersuites", "zookeeper.ssl.client.enable",
		"zookeeper.ssl.crl", "zookeeper.ssl.crl.enable", "zookeeper.ssl.enabled.protocols", "zookeeper.ssl.enabledProtocols",
		"zookeeper.ssl.endpoint.identification.algorithm", "zookeeper.ssl.hostnameVerification", "zookeeper.ssl.keyStore.location",
		"zookeeper.ssl.keyStore.password", "zookeeper.ssl.keyStore.type", "zookeeper.ssl.keystore.location",
		"zookeeper.ssl.keystore.password", "zookeeper.ssl.keystore.type", "zookeeper.ssl.ocsp", "zookeeper.ssl.ocsp.enable",
		"zookeeper.ssl.protocol", "zookeeper.ssl.trustStore.location", "zookeeper.ssl.trustStore.password",
		"zookeeper.ssl.trustStore.type", "zookeeper.ssl.truststore.location", "zookeeper.ssl.truststore.password",
		"zookeeper.ssl.truststore.type", "zookeeper.sync.time.ms",
	}},
	{removedReason, []string{
		"advertised.host.name", "advertised.port", "auto.include.jmx.reporter", "broker.id.generation.enable",
		"control.plane.listener.name", "controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms",
		"controller.message.queue.size", "delegation.token.master.key", "eligible.leader.replicas.enable", "group.coordinator.new.enable",
		"group.share.enable", "group.share.max.groups",
		"host.name", "inter.broker.protocol.version", "kafka.csv.metrics.dir", "kafka.csv.metrics.reporter.enabled",
		"leader.imbalance.per.broker.percentage", "log.cleanup.interval.mins", "log.delete.delay.ms", "log.message.downconversion.enable",
		"log.message.format.version", "log.message.timestamp.difference.max.ms", "metadata.log.segment.min.bytes",
		"offsets.commit.required.acks", "password.encoder.cipher.algorithm", "password.encoder.iterations",
		"password.encoder.key.length", "password.encoder.keyfactory.algorithm", "password.encoder.old.secret", "password.encoder.secret",
		"port", "quota.consumer.default", "quota.producer.default", "replica.lag.max.messages", "reserved.broker.max.id",
	}},
	{"it is misspelt in the files of Bitnami's charts, and does nothing in Kafka either", []string{"log.retention.check.intervals.ms"}},
	{"a PKCS#12 truststore always trusts just what it does in Java", []string{"ssl.truststore.pkcs12.strict"}},
}

// successors maps settings of older brokers to their replacements.
var successors = map[string]string{
	"advertised.host.name":                    "advertised.listeners",
	"advertised.port":                         "advertised.listeners",
	"delegation.token.master.key":             "delegation.token.secret.key",
	"host.name":                               "listeners",
	"log.cleanup.interval.mins":               "log.retention.check.interval.ms",
	"log.delete.delay.ms":                     "log.segment.delete.delay.ms",
	"log.retention.check.intervals.ms":        "log.retention.check.interval.ms",
	"log.message.timestamp.difference.max.ms": "log.message.timestamp.before.max.ms",
	"port":                     "listeners",
	"replica.lag.max.messages": "replica.lag.time.max.ms",
}

// IsObsolete reports whether a name is a setting of older brokers that Kafka 4.4 ignores.
func IsObsolete(name string) bool {
	_, ok := lookupReason(obsoleteTable, name)
	return ok
}

// Successor returns the broker setting to use instead of an obsolete broker setting or a topic setting. It returns ""
// if there is none, or if that setting would let records be acknowledged before they are fsynced.
func Successor(name string) string {
	if s, ok := successors[name]; ok {
		return s
	}
	d, ok := LookupTopic(name)
	if !ok || len(d.Fallbacks) == 0 || IsFlushSetting(name) {
		return ""
	}
	return d.Fallbacks[0]
}
