package metrics

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Dialect selects the metric names of a scrape. Kafka has only MBeans, and each exporter names them in its own way. One
// scrape cannot have all namings, because some give the same name different labels. The zero Dialect is the default.
type Dialect struct {
	naming naming
	// withoutExporter leaves out the metrics of kafka_exporter. Sums would count them twice
	// where a real one runs too.
	withoutExporter bool
	// WithoutClients leaves out the series of single clients, which name their users and addresses.
	WithoutClients bool
}

// naming is a way to make a metric's name of an MBean.
type naming uint8

const (
	jmxNames      naming = iota // the JMX exporter with its example rules; the list of families has these
	strimziNames                // the JMX exporter with Strimzi's rules
	reporterNames               // Strimzi's Metrics Reporter
	namingsEnd
)

// ParseDialect reads the parameters names and exporter of /metrics.
func ParseDialect(query url.Values) (d Dialect, err error) {
	switch names := query.Get("names"); names {
	case "", "jmx":
	case "strimzi":
		d.naming = strimziNames
	case "reporter":
		d.naming = reporterNames
	default:
		return Dialect{}, fmt.Errorf("names is %q; it may be jmx, strimzi or reporter", names)
	}
	switch exporter := query.Get("exporter"); exporter {
	case "", "true":
	case "false":
		d.withoutExporter = true
	default:
		return Dialect{}, fmt.Errorf("exporter is %q; it may be true or false", exporter)
	}
	return d, nil
}

// families lists every metric under these names.
func (n naming) families() []family {
	switch n {
	case strimziNames:
		return renamed(raftStateInfo, nameAsStrimzi)
	case reporterNames:
		return renamed(raftState, nameAsReporter)
	default:
		return families()
	}
}

// renamed lists the families under other names. Both of Strimzi's namings have only one of the two families for Raft's
// state, and name its label after the attribute.
func renamed(without string, rename func(*family)) []family {
	all := slices.DeleteFunc(families(), func(f family) bool { return f.name == raftPrefix+without })
	for i := range all {
		if strings.HasPrefix(all[i].name, raftPrefix+raftState) {
			all[i].labels = []string{raftState}
		}
		rename(&all[i])
	}
	return all
}

// nameAsStrimzi writes the types of KRaft's MBeans as one word.
func nameAsStrimzi(f *family) {
	for _, kind := range [...]string{"raft_metrics", "raft_channel_metrics", "broker_metadata_metrics"} {
		f.name = strings.Replace(f.name, kind, strings.ReplaceAll(kind, "_", ""), 1)
	}
}

// nameAsReporter keeps the PerSec of a meter's name. The attributes of an MBean without a name
// are gauges to the Reporter, and a gauge's name does not end in _total.
func nameAsReporter(f *family) {
	stem, total := strings.CutSuffix(f.name, "_total")
	switch {
	case !total || f.mbean == "":
	case strings.HasSuffix(f.mbean, "PerSec"):
		f.name = stem + "persec_total"
	case !strings.Contains(f.mbean, ",name="):
		f.name, f.kind = stem, gauge
	}
}
