package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/properties"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

const protocolMapSetting = "listener.security.protocol.map"

// continuedLine matches the end of a line that the next one continues.
var continuedLine = regexp.MustCompile(`\\\r?\n`)

// unescape reads KAFKA_ variables as values in a properties file, to which Kafka's images write them. Earlier releases
// took them as they are. So a value that is valid as it is, such as a password with a backslash, stays and gets a warning.
func (l layer) unescape() (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(l)) {
		v := l[name]
		d, known := lookup(name)
		read, err := properties.Parse([]byte("name=" + v.Text))
		switch {
		case !known || err != nil || len(read) != 1: // Kafka would fail, or cut the value short
		case continuedLine.MatchString(v.Text) || !isValidAsWritten(d, v.Text):
			v.Text = read[0].Value
			l[name] = v
		case strings.Contains(v.Text, `\`):
			warnings = append(warnings, fmt.Sprintf("%s is taken as it is written. Kafka's images would read its backslashes as "+
				"those of a properties file: if they are meant so, write the value without that escaping", v.Origin))
		}
	}
	return warnings
}

// isValidAsWritten reports whether a setting can have a text as its value.
func isValidAsWritten(d *settings.Definition, text string) bool {
	switch {
	case strings.HasSuffix(d.Name, loginSetting):
		module, err := jaas.Parse(text)
		return err == nil && !slices.ContainsFunc(slices.Collect(maps.Keys(module.Options)), func(option string) bool {
			return strings.HasSuffix(option, `\`) // from an escaped =
		})
	case slices.Contains([]string{"listeners", "advertised.listeners", protocolMapSetting, votersSetting}, d.Name),
		strings.HasPrefix(strings.TrimSpace(text), "-----BEGIN "):
		return !strings.Contains(text, `\`)
	}
	return d.Validate(text) == nil
}

var (
	// spacedColon matches the colon in an item of a map.
	spacedColon = regexp.MustCompile(`\s*:\s*`)
	// listenerPrefix matches the name of a listener before the address of a controller, which Kafka skips.
	listenerPrefix = regexp.MustCompile(`[\w-]+://`)
)

// tidyLists drops from lists what a release of Kafka skips: spaces, and items that are empty or repeated. A list of
// only commas stays, since it must not count as unset.
func (l layer) tidyLists() {
	for name, v := range l {
		text := v.Text
		switch d, known := lookup(name); {
		case name == protocolMapSetting, name == "max.connections.per.ip.overrides":
			text = spacedColon.ReplaceAllString(text, ":")
		case name == votersSetting, name == bootstrapServers:
			text = listenerPrefix.ReplaceAllString(text, "")
		case !known || d.Type != settings.List, name == "log.dirs" && v.Rank == fromFile: // a gap there may be a missing disk
			continue
		}
		var distinct []string
		for _, item := range items(text) {
			if !slices.Contains(distinct, item) {
				distinct = append(distinct, item)
			}
		}
		if len(distinct) > 0 {
			v.Text = strings.Join(distinct, ",")
			l[name] = v
		}
	}
}
