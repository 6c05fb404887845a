package settings

import (
	"maps"
	"slices"
	"strings"
)

// idleTable holds the settings that Kafka's brokers take while they run, and that have
// nothing to change here. They are kept and shown, and say that they do nothing. What
// would protect somebody, or switch on what is not served, is not among them: it is
// refused. Sorted by name; never written.
var idleTable = [...]Definition{
	idleNumber("background.threads", Int, "10", 1, byScheduler),
	idleSwitch("follower.fetch.last.tiered.offset.enable", "false", noTiers),
	idleNumber("group.coordinator.cached.buffer.max.bytes", Int, "1048588", 524288, noBuffers),
	idleNumber("log.cleaner.io.buffer.load.factor", Double, "0.9", 0, noBuffers),
	idleNumber("log.cleaner.io.buffer.size", Int, "524288", 0, noBuffers),
	idleNumber("log.cleaner.io.max.bytes.per.second", Double, "1.7976931348623157E308", 0, "compaction has no limit of its own"),
	idleNumber("log.cleaner.threads", Int, "1", 0, byScheduler),
	idleNumber("log.local.retention.bytes", Long, "-2", -2, noTiers),
	idleNumber("log.local.retention.ms", Long, "-2", -2, noTiers),
	idleNumber("log.remote.copy.lag.bytes", Long, "-1", -1, noTiers),
	idleNumber("log.remote.copy.lag.ms", Long, "0", -1, noTiers),
	idleNumber("num.io.threads", Int, "8", 1, byScheduler),
	idleNumber("num.network.threads", Int, "3", 1, byScheduler),
	idleNumber("num.recovery.threads.per.data.dir", Int, "2", 1, byScheduler),
	idleNumber("num.replica.fetchers", Int, "1", 1, "replicas are sent over streams, without fetchers"),
	idleNumber("remote.fetch.max.wait.ms", Int, "500", 1, noTiers),
	idleNumber("remote.list.offsets.request.timeout.ms", Long, "30000", 1, noTiers),
	idleNumber("remote.log.index.file.cache.total.size.bytes", Long, "1073741824", 1, noTiers),
	idleNumber("remote.log.manager.copier.thread.pool.size", Int, "10", 1, noTiers),
	idleNumber("remote.log.manager.copy.max.bytes.per.second", Long, "9223372036854775807", 1, noTiers),
	idleNumber("remote.log.manager.expiration.thread.pool.size", Int, "10", 1, noTiers),
	idleNumber("remote.log.manager.fetch.max.bytes.per.second", Long, "9223372036854775807", 1, noTiers),
	idleNumber("remote.log.manager.follower.thread.pool.size", Int, "2", 1, noTiers),
	idleNumber("remote.log.reader.threads", Int, "10", 1, noTiers),
	idleNumber("share.coordinator.cached.buffer.max.bytes", Int, "1048588", 524288, noBuffers),
}

// Reasons that several have.
const (
	byScheduler = "Go's scheduler sizes the threads"
	noTiers     = "tiered storage is not served yet"
	noBuffers   = "chronik has no such buffer"
)

func idleDoc(reason string) string { return "Does nothing here: " + reason + "." }

func idleNumber(name string, t Type, standard string, least int64, reason string) Definition {
	return Definition{Name: name, Type: t, Scope: BrokerScope, Update: ClusterWide, Default: standard, rule: atLeast(least), Doc: idleDoc(reason)}
}

func idleSwitch(name, standard, reason string) Definition {
	return Definition{Name: name, Type: Boolean, Scope: BrokerScope, Update: ClusterWide, Default: standard, Doc: idleDoc(reason)}
}

// LookupIdle finds a broker's setting that does nothing here.
func LookupIdle(name string) (*Definition, bool) { return find(idleTable[:], name) }

// ValidateAltered checks what a broker's altered settings are to be: those that do
// something, and those that do not.
func ValidateAltered(values map[string]string) error {
	served := make(map[string]string, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		d, idle := LookupIdle(name)
		if !idle {
			served[name] = values[name]
			continue
		}
		if err := d.Validate(values[name]); err != nil {
			return err
		}
	}
	return ValidateDynamicBroker(served)
}

// AllBrokerSettings resolves every setting of a broker that can be altered or does
// something, by name.
func (l Layers) AllBrokerSettings() []Effective {
	all := l.BrokerSettings()
	for i := range idleTable {
		all = append(all, l.idleSetting(&idleTable[i]))
	}
	slices.SortFunc(all, func(a, b Effective) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func (l Layers) idleSetting(d *Definition) Effective {
	e := Effective{Definition: d}
	for _, layer := range [...]struct {
		values map[string]string
		source Source
	}{{l.Broker, FromBroker}, {l.BrokerDefault, FromBrokerDefault}} {
		if value, ok := layer.values[d.Name]; ok {
			e.Synonyms = append(e.Synonyms, Synonym{d.Name, d.Normalize(value), layer.source})
		}
	}
	e.Synonyms = append(e.Synonyms, Synonym{d.Name, d.Default, FromDefault})
	e.Value, e.Source = e.Synonyms[0].Value, e.Synonyms[0].Source
	return e
}
