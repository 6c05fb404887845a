package config

import (
	"errors"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/properties"
)

const protocolMapSetting = "listener.security.protocol.map"

// escapes matches the backslashes that have a purpose in a properties file or a JAAS line.
var escapes = regexp.MustCompile(`\\([\\tnrfu"=:#!\s]|$)`)

// unescape reads a KAFKA_ variable as a value in a properties file, to which Kafka's images write it. Kafka drops any other
// backslash than those of escapes. It is refused here, since whoever writes \w or \. in a rule wants to keep it.
func unescape(text string) (string, error) {
	if runtime.GOOS == "windows" { // it has no such image, and backslashes in its paths
		return text, nil
	}
	read, err := properties.Parse([]byte("name=" + text))
	isOneValue := err == nil && len(read) == 1
	switch {
	case isOneValue && !strings.Contains(escapes.ReplaceAllString(text, ""), `\`):
		return read[0].Value, nil
	case !strings.Contains(text, `\`): // several lines, of which Kafka would keep the first
		return text, nil
	}
	return "", errors.New(`has a backslash that Kafka's images would lose, since they write the value into a properties file: ` +
		`write \\ for each backslash that is meant, and end each line but the last with \`)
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
