package settings

import (
	"slices"
	"strings"
)

// reasoned is a reason that several names share.
type reasoned struct {
	reason string
	names  []string // sorted
}

// prefixed are names that Kafka's users make up, such as
// listener.name.internal.max.connections.
var prefixed = [...]struct{ prefix, reason string }{
	{listenerPrefix, "of the settings of a single listener only those for TLS and for the authentication of clients are served"},
	{"config.providers.", "chronik runs no Java classes"},
	{"metrics.context.", "there is no JMX, and metrics are Prometheus's"},
	{"metrics.jmx.", "there is no JMX, and metrics are Prometheus's"},
	{"rsm.config.", "tiered storage is not served yet"},
	{"rlmm.config.", "tiered storage is not served yet"},
}

// Unused gives every broker setting of Kafka's, of any release, that does nothing in
// chronik, with a one-line reason.
func Unused() map[string]string {
	all := make(map[string]string)
	for _, table := range [][]reasoned{unusedTable[:], formerTable[:]} {
		for _, r := range table {
			for _, name := range r.names {
				all[name] = r.reason
			}
		}
	}
	return all
}

// UnusedReason says why one of Kafka's broker settings does nothing; false
// where Kafka has no such setting, or chronik serves it.
func UnusedReason(name string) (reason string, ok bool) {
	if _, served := LookupListener(name); served {
		return "", false
	}
	// A listener may have the TLS settings that all listeners may have. Any other name is a
	// mistake, and ignoring it could leave a port open that somebody has closed.
	if rest, ok := strings.CutPrefix(name, listenerPrefix); ok {
		if i := strings.Index(rest, ".ssl."); i >= 0 {
			return lookupReason(unusedTable[:], rest[i+1:])
		}
	}
	for _, table := range [][]reasoned{unusedTable[:], formerTable[:]} {
		if reason, ok := lookupReason(table, name); ok {
			return reason, true
		}
	}
	for _, p := range prefixed {
		if strings.HasPrefix(name, p.prefix) {
			return p.reason, true
		}
	}
	return "", false
}

func lookupReason(table []reasoned, name string) (string, bool) {
	for _, r := range table {
		if _, ok := slices.BinarySearch(r.names, name); ok {
			return r.reason, true
		}
	}
	return "", false
}
