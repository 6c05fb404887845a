package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

// This file finds the settings about security, membership or the place of data that would not be applied.

// unsupported refuses the settings that chronik does not have, unless the node is as safe without them.
func unsupported(g given, inImage bool) []string {
	var all []string
	secured := namesSecureListener(g)
	for _, name := range g.sorted {
		v := g.values[name]
		if _, known := lookup(name); known || g.providesValue(v.Origin) {
			continue
		}
		// Outside the image, KAFKA_ variables are often those of the applications in the same shell.
		why := settings.WhyNotIgnored(name, v.Text, secured || v.Rank == fromKafkaVariable && !inImage)
		if v.Rank == fromFile && mayBeSecret(name, v) {
			name = "this line"
		}
		if why != "" {
			all = append(all, fmt.Sprintf("%s: %s would be ignored: %s", v.Origin, name, why))
		}
	}
	return all
}

// providesValue reports whether a placeholder reads a variable.
func (g given) providesValue(variable string) bool {
	return slices.ContainsFunc(g.sorted, func(name string) bool { return strings.Contains(g.values[name].Written, ":"+variable+"}") })
}

// refusals returns the Config.Refusals about settings that chronik has, and that the rest of the configuration leaves without effect.
func refusals(g given, c *Config) []string {
	var all []string
	for _, find := range []func(given, *Config) string{unenforcedAccess, unwrittenAudit, unaskedCertificates, unusedCredentials, unusedStore, twoIDs} {
		if refusal := find(g, c); refusal != "" {
			all = append(all, refusal)
		}
	}
	for _, name := range g.sorted {
		if v, ok := g.get(name); ok {
			if why := missedListener(g, c.Listeners, name); why != "" {
				all = append(all, fmt.Sprintf("%s: %s %s", v.Origin, name, why))
			}
		}
	}
	return all
}

// unenforcedAccess refuses settings that restrict access, if there is no authorizer and nothing says that everybody is let in.
func unenforcedAccess(g given, c *Config) string {
	names := g.among(everyoneSetting, superUsersSetting)
	if c.SubjectRights {
		names = append(names, subjectRightsSetting)
	}
	if c.Authorizer != nil || len(names) == 0 || boolean(g, everyoneSetting) {
		return ""
	}
	return fmt.Sprintf("%s set without an authorizer, so every client could do everything: write %s=%s, or %s=true if that is meant",
		namedAt(g, names), authorizerSetting, settings.StandardAuthorizer, everyoneSetting)
}

// unwrittenAudit refuses the details of an audit log that is not written, unless it is expressly turned off.
func unwrittenAudit(g given, c *Config) string {
	const destination, file, events = "audit.log.destination", "audit.log.file", "audit.log.events"
	switch {
	case c.Audit.Destination == audit.None && g.hasAny(destination):
	case c.Audit.Destination != audit.File && g.hasAny(file):
		return namedAt(g, []string{file}) + " set, and nothing would be written to it: write " + destination + "=file, or leave it out"
	case c.Audit.Destination == audit.None && g.hasAny(events):
		return namedAt(g, []string{events}) + " set, and there is no audit log: set " + destination + " to file or topic, or leave it out"
	}
	return ""
}

// unaskedCertificates refuses an ssl.client.auth=required that applies to no listener. As in Kafka, it is only for those with the
// protocol SSL, which may be a controller's.
func unaskedCertificates(g given, c *Config) string {
	speaksSSL := func(name string) bool { return g.protocolOf(name) == server.SSL }
	if g.text(clientAuthSetting) != "required" || len(c.Listeners) == 0 ||
		slices.ContainsFunc(items(g.text("controller.listener.names")), speaksSSL) ||
		slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.Protocol == server.SSL }) {
		return ""
	}
	at := namedAt(g, []string{clientAuthSetting})
	for _, l := range c.Listeners {
		if own := settings.ListenerName(l.Name, clientAuthSetting); l.TLS != nil && !g.hasAny(own) {
			return fmt.Sprintf("%s required, and does not apply to listener %s, which speaks %s, so its clients would show no certificate: "+
				"write %s=required, or =none if their login is enough", at, l.Name, l.Protocol, own)
		}
	}
	if slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.TLS != nil }) {
		return ""
	}
	return fmt.Sprintf("%s required, and no listener speaks SSL, so clients would show no certificate: "+
		"write listeners=SSL://:9093, with ssl.keystore.location and ssl.truststore.location, or leave %s out", at, clientAuthSetting)
}

// unusedCredentials refuses a keystore if no listener speaks TLS, and logins if none speaks SASL. The usual cause is a listeners
// that still says PLAINTEXT.
func unusedCredentials(g given, c *Config) string {
	if len(c.Listeners) == 0 { // a dedicated controller often has the lines of the brokers
		return ""
	}
	var protocols []server.Protocol
	for _, l := range c.Listeners {
		protocols = append(protocols, l.Protocol)
	}
	for _, name := range items(g.text("controller.listener.names")) {
		protocols = append(protocols, g.protocolOf(name))
	}
	for _, name := range g.sorted {
		d, known := lookup(name)
		v, ok := g.get(name)
		var lacks string
		switch {
		case !known || !ok || v.Rank == fromDefault || v.Rank == fromKafkaVariable && !c.InImage: // see unsupported
		case missedListener(g, c.Listeners, name) != "": // it has its own refusal
		case (d.Name == "ssl.keystore.location" || d.Name == "ssl.keystore.key") && !slices.ContainsFunc(protocols, server.Protocol.HasTLS):
			lacks = "SSL or SASL_SSL, so nothing would be encrypted"
		case namesLogins(d.Name, v.Text) && !slices.ContainsFunc(protocols, server.Protocol.HasSASL):
			lacks = "SASL_PLAINTEXT or SASL_SSL, so nobody would be asked to log in"
		}
		if lacks != "" {
			return fmt.Sprintf("%s set, and no listener speaks %s: write such a listener, as in listeners=SASL_SSL://:9093, or leave %s out",
				namedAt(g, []string{name}), lacks, name)
		}
	}
	return ""
}

// namesLogins reports whether a setting says who may log in. A JAAS file may be only for ZooKeeper.
func namesLogins(setting, text string) bool {
	if setting == loginFileSetting {
		// One that cannot be read names nobody. Latin-1 is taken here, so that a stray byte does not hide the section.
		file, _ := readText(jaas.Path(strings.TrimSpace(text)), plaintext.DecodeProperties)
		return strings.Contains(string(file), "KafkaServer")
	}
	return setting == loginSetting || setting == oauthPrefix+"jwks.endpoint.url"
}

// unusedStore refuses settings by which records would go to an object store, while there is none.
func unusedStore(g given, c *Config) string {
	names := slices.DeleteFunc(g.names(), func(name string) bool {
		if name == "remote.log.storage.system.enable" || name == "log.remote.storage.enable" {
			return !strings.EqualFold(strings.TrimSpace(g.values[name].Text), "true")
		}
		d, ours := settings.LookupProcess(name)
		return !ours || !strings.HasPrefix(name, "remote.storage.") || g.text(name) == d.Default
	})
	if c.Remote.Store != nil || len(names) == 0 || len(c.Listeners) == 0 {
		return ""
	}
	return fmt.Sprintf("%s set, but no record would go to an object store: name the store in %s, such as s3://bucket/prefix, or leave out %s",
		namedAt(g, names), remoteURL, strings.Join(names, " and "))
}

// twoIDs refuses a node.id and a broker.id that differ, unless node.id overrides the other from a higher layer.
func twoIDs(g given, c *Config) string {
	id, old := g.values["node.id"], g.values["broker.id"]
	if n := integer(g, "broker.id"); n < 0 || n == int64(c.NodeID) || id.Rank > old.Rank {
		return ""
	}
	return fmt.Sprintf("%s (node.id) and %s (broker.id) give the node different ids: leave broker.id out", id.Origin, old.Origin)
}

// missedListener says why a setting with a listener's prefix would not protect that listener, or returns "".
func missedListener(g given, listeners []Listener, name string) string {
	owner, d, ok := settings.CutListener(name)
	if !ok || len(listeners) == 0 { // a dedicated controller often has the lines of the brokers
		return ""
	}
	if meant := intendedName(name, listeners); meant != name {
		return "would do nothing, as in Kafka: write " + meant + " (in a variable, __ is an underscore and ___ a dash), or leave it out"
	}
	at := slices.IndexFunc(listeners, func(l Listener) bool { return isOwner(owner, l.Name) })
	if at < 0 {
		if slices.ContainsFunc(otherListeners(g), func(other string) bool { return isOwner(strings.ToLower(owner), other) }) {
			return ""
		}
		return fmt.Sprintf("would do nothing, since the node has no listener or mechanism %s: begin it like %s, or leave it out",
			owner, settings.ListenerName(listeners[0].Name, ""))
	}
	switch l := listeners[at]; {
	case l.SASL == nil && strings.HasPrefix(d.Name, "sasl."):
		return fmt.Sprintf("asks for SASL, and listener %s speaks %s, where nobody is asked to log in: "+
			"write %[1]s:SASL_SSL in %[3]s, or leave it out", l.Name, l.Protocol, protocolMapSetting)
	case l.TLS == nil && strings.HasPrefix(d.Name, "ssl.") && g.text(name) != d.Default:
		return fmt.Sprintf("asks for TLS, and listener %s speaks %s: write %[1]s:%[3]s in %[4]s, or leave it out",
			l.Name, l.Protocol, strings.Replace(string(l.Protocol), "PLAINTEXT", "SSL", 1), protocolMapSetting)
	}
	return ""
}

// protocolName matches the listeners that Kafka's sample files map to themselves, whether they exist or not.
var protocolName = regexp.MustCompile(`(?i)^(SASL_)?(PLAINTEXT|SSL)$`)

// otherListeners returns the names that a configuration gives to listeners, including those of controllers and of other nodes.
func otherListeners(g given) []string {
	names := items(g.text("controller.listener.names"))
	for _, item := range items(g.text(protocolMapSetting)) {
		if name, _, _ := strings.Cut(item, ":"); !protocolName.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}

// protocolOf returns the protocol of a listener, from settings that need not be validated yet.
func (g given) protocolOf(listener string) server.Protocol {
	listener = strings.ToUpper(listener)
	for _, item := range slices.Backward(items(strings.ToUpper(g.values[protocolMapSetting].Text))) {
		if name, protocol, _ := strings.Cut(item, ":"); name == listener {
			return server.Protocol(protocol)
		}
	}
	return server.Protocol(listener)
}
