package settings

import (
	"maps"
	"slices"
	"strings"
)

// noEffectTable holds broker settings that Kafka can alter at run time and that have no effect in chronik, sorted by
// name. They are stored and shown. Settings that would add protection, such as ssl.provider, do not belong here: they
// are rejected. A new row needs no new metadata.version, since a release ignores stored names that it lacks (ADR 16).
var noEffectTable = inScope(BrokerScope, []Definition{
	{Name: "background.threads", Type: Int, Update: ClusterWide, Default: "10", rule: atLeast(1),
		Doc: noEffectDoc(byScheduler)},
	{Name: "follower.fetch.last.tiered.offset.enable", Type: Boolean, Update: ClusterWide, Default: "false",
		Doc: noEffectDoc(fromLocalStart)},
	{Name: "group.consumer.assignor.offload.enable", Type: Boolean, Update: ClusterWide, Default: "true", Doc: noEffectDoc(noOffload)},
	{Name: "group.coordinator.cached.buffer.max.bytes", Type: Int, Update: ClusterWide, Default: "1048588",
		rule: atLeast(524288),
		Doc:  noEffectDoc(noBuffers)},
	{Name: "group.share.assignor.offload.enable", Type: Boolean, Update: ClusterWide, Default: "true", Doc: noEffectDoc(noOffload)},
	{Name: "group.streams.assignor.offload.enable", Type: Boolean, Update: ClusterWide, Default: "true", Doc: noEffectDoc(noOffload)},
	{Name: "log.cleaner.io.buffer.load.factor", Type: Double, Update: ClusterWide, Default: "0.9", rule: atLeast(0),
		Doc: noEffectDoc(noBuffers)},
	{Name: "log.cleaner.io.buffer.size", Type: Int, Update: ClusterWide, Default: "524288", rule: atLeast(0),
		Doc: noEffectDoc(noBuffers)},
	{Name: "log.cleaner.io.max.bytes.per.second", Type: Double, Update: ClusterWide,
		Default: "1.7976931348623157E308", rule: atLeast(0),
		Doc: noEffectDoc("compaction is not throttled")},
	{Name: "log.cleaner.threads", Type: Int, Update: ClusterWide, Default: "1", rule: atLeast(0),
		Doc: noEffectDoc(byScheduler)},
	{Name: "metric.reporters", Type: List, Update: ClusterWide, Default: "org.apache.kafka.common.metrics.JmxReporter",
		Doc: noEffectDoc(noJMX)},
	{Name: "num.io.threads", Type: Int, Update: ClusterWide, Default: "8", rule: atLeast(1),
		Doc: noEffectDoc(byScheduler)},
	{Name: "num.network.threads", Type: Int, Update: ClusterWide, Default: "3", rule: atLeast(1), PerListener: true,
		Doc: noEffectDoc(byScheduler)},
	{Name: "num.recovery.threads.per.data.dir", Type: Int, Update: ClusterWide, Default: "2", rule: atLeast(1),
		Doc: noEffectDoc(byScheduler)},
	{Name: "num.replica.fetchers", Type: Int, Update: ClusterWide, Default: "1", rule: atLeast(1),
		Doc: noEffectDoc("replicas are sent over streams, without fetchers")},
	{Name: "remote.log.index.file.cache.total.size.bytes", Type: Long, Update: ClusterWide, Default: "1073741824",
		rule: atLeast(1),
		Doc:  noEffectDoc(ownTiering)},
	{Name: "remote.log.manager.expiration.thread.pool.size", Type: Int, Update: ClusterWide, Default: "10", rule: atLeast(1),
		Doc: noEffectDoc(ownTiering)},
	{Name: "remote.log.manager.follower.thread.pool.size", Type: Int, Update: ClusterWide, Default: "2", rule: atLeast(1),
		Doc: noEffectDoc(ownTiering)},
	ofListeners("sasl.kerberos.kinit.cmd", String, "/usr/bin/kinit", rule{}, noTicket),
	ofListeners("sasl.kerberos.min.time.before.relogin", Long, "60000", rule{}, noTicket),
	ofListeners("sasl.kerberos.ticket.renew.jitter", Double, "0.05", rule{}, noTicket),
	ofListeners("sasl.kerberos.ticket.renew.window.factor", Double, "0.8", rule{}, noTicket),
	ofListeners("sasl.login.refresh.buffer.seconds", Short, "300", rule{}, noLogin),
	ofListeners("sasl.login.refresh.min.period.seconds", Short, "60", rule{}, noLogin),
	ofListeners("sasl.login.refresh.window.factor", Double, "0.8", rule{}, noLogin),
	ofListeners("sasl.login.refresh.window.jitter", Double, "0.05", rule{}, noLogin),
	ofListeners("sasl.mechanism.inter.broker.protocol", String, "GSSAPI", rule{}, noLogin),
	{Name: "share.coordinator.cached.buffer.max.bytes", Type: Int, Update: ClusterWide, Default: "1048588",
		rule: atLeast(524288),
		Doc:  noEffectDoc(noBuffers)},
	ofListeners("ssl.endpoint.identification.algorithm", String, "https", rule{}, noConnections),
	ofListeners("ssl.keymanager.algorithm", String, "SunX509", rule{}, ownTLS),
	ofListeners("ssl.protocol", String, "TLSv1.3", rule{}, ownTLS),
	ofListeners("ssl.secure.random.implementation", String, "", rule{}, ownTLS),
	ofListeners("ssl.trustmanager.algorithm", String, "PKIX", oneOf("PKIX", "SunX509"), ownTLS), // others decide whom to trust
})

// Reasons that several settings share.
const (
	byScheduler    = "Go's scheduler sizes the threads"
	ownTiering     = "tiered storage has its own tasks, cache and timings"
	noPlugins      = "tiered storage is built in, and remote.storage.url turns it on"
	fromLocalStart = "a new replica copies what its leader has on disk"
	noBuffers      = "chronik has no such buffer"
	noJMX          = "there is no JMX; metrics are in Prometheus format"
	noTicket       = "a node checks Kerberos tickets with its keytab, and needs no ticket of its own"
	noLogin        = "chronik's nodes prove themselves by a secret, a password or a certificate, and never act as SASL clients"
	noConnections  = "chronik's nodes do not connect to listeners"
	ownTLS         = "chronik uses Go's TLS, not Java's"
)

func noEffectDoc(reason string) string { return "Does nothing here: " + reason + "." }

// ofListeners defines a setting of Kafka's TLS or SASL that has no effect. An empty value stands for no default.
func ofListeners(name string, t Type, value string, r rule, reason string) Definition {
	return Definition{
		Name: name, Type: t, Update: PerBroker, PerListener: true, Default: value, Null: value == "", rule: r, Doc: noEffectDoc(reason),
	}
}

// LookupNoEffect finds a broker setting that can be altered at run time but has no effect, also one of a single listener.
// The result's Name is the full name.
func LookupNoEffect(name string) (*Definition, bool) {
	_, of, ok := cutListener(noEffectTable, name)
	if !ok {
		return find(noEffectTable, name)
	}
	d := *of
	d.Name = name
	return &d, true
}

// ValidateAltered checks a broker's dynamic settings, including those without effect.
func ValidateAltered(values map[string]string) error {
	served := make(map[string]string, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		d, noEffect := LookupNoEffect(name)
		if !noEffect {
			served[name] = values[name]
			continue
		}
		if err := d.Validate(values[name]); err != nil {
			return err
		}
	}
	return ValidateDynamicBroker(served)
}

// AllBrokerSettings resolves a broker's settings, sorted by name, including those of single listeners that are set,
// those without effect, and unknown ones that are stored.
func (l Layers) AllBrokerSettings() []Effective {
	all := append(l.BrokerSettings(), l.listenerSettings()...)
	for i := range noEffectTable {
		all = append(all, l.noEffectSetting(&noEffectTable[i]))
	}
	all = appendUnknown(all, BrokerScope, FromBroker, l.Broker)
	all = appendUnknown(all, BrokerScope, FromBrokerDefault, l.BrokerDefault)
	slices.SortFunc(all, func(a, b Effective) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// noEffectSetting resolves a setting without effect. The synonyms of a listener's include the setting without the prefix.
func (l Layers) noEffectSetting(d *Definition) Effective {
	l.Static = nil // a static value is not shown: package config lists it as ignored
	if _, general, ok := cutListener(noEffectTable, d.Name); ok {
		e := l.brokerSetting(d)
		e.Synonyms = append(e.Synonyms, l.noEffectSetting(general).Synonyms...)
		return e
	}
	if d.Null {
		return l.brokerSetting(d)
	}
	synonyms := append(l.appendBrokerSynonyms(nil, []string{d.Name}), Synonym{d.Name, d.Default, FromDefault})
	return Effective{Definition: d, Value: synonyms[0].Value, Source: synonyms[0].Source, Synonyms: synonyms}
}
