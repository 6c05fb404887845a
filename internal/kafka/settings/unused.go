package settings

import (
	"slices"
	"strings"
)

// reasonGroup lists the settings that have no effect for one reason.
type reasonGroup struct {
	reason string
	names  []string // sorted
}

// unusedPrefixes covers settings whose names users make up, such as listener.name.internal.num.network.threads.
var unusedPrefixes = [...]struct{ prefix, reason string }{
	{listenerPrefix, "only TLS, client authentication and connection limits can be set per listener"},
	{"config.providers.", "only the providers that config.providers lists at startup are used"},
	{"metrics.context.", noJMX},
	{"metrics.jmx.", noJMX},
	{"rsm.config.", noPlugins},
	{"rlmm.config.", noPlugins},
}

// Unused gives every broker setting of Kafka's, of any release, that does nothing in
// chronik, with a one-line reason.
func Unused() map[string]string {
	all := make(map[string]string)
	for _, table := range [][]reasonGroup{unusedTable, obsoleteTable} {
		for _, r := range table {
			for _, name := range r.names {
				all[name] = r.reason
			}
		}
	}
	return all
}

// UnusedReason returns why one of Kafka's broker settings has no effect. ok is false if Kafka has no such setting, or
// chronik supports it.
func UnusedReason(name string) (reason string, ok bool) {
	if _, served := LookupListener(name); served {
		return "", false
	}
	// A per-listener TLS setting must be one that Kafka has. Any other name is a mistake, and ignoring it could leave
	// a port open that the operator meant to protect.
	if rest, ok := strings.CutPrefix(name, listenerPrefix); ok {
		if i := strings.Index(rest, ".ssl."); i >= 0 {
			return lookupReason(unusedTable, rest[i+1:])
		}
	}
	for _, table := range [][]reasonGroup{unusedTable, obsoleteTable} {
		if reason, ok := lookupReason(table, name); ok {
			return reason, true
		}
	}
	for _, p := range unusedPrefixes {
		if strings.HasPrefix(name, p.prefix) {
			return p.reason, true
		}
	}
	return "", false
}

func lookupReason(table []reasonGroup, name string) (string, bool) {
	for _, r := range table {
		if _, ok := slices.BinarySearch(r.names, name); ok {
			return r.reason, true
		}
	}
	return "", false
}
