package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/settings"
)

const (
	otherwiseReason = "a flag or a variable that begins with CHRONIK_ says otherwise"
	fileReason      = "a variable that begins with KAFKA_ says otherwise"
)

// yield takes from Kafka's variables what nearer layers say otherwise, be it by another
// name: an environment that was made for Kafka changes nothing for an operator who has told chronik.
func (l layer) yield(nearer ...layer) []Ignored {
	has := func(name string) bool {
		return slices.ContainsFunc(nearer, func(n layer) bool { return strings.TrimSpace(n[name].Text) != "" })
	}
	listeners := ""
	for _, n := range nearer {
		if v := n["listeners"]; strings.TrimSpace(v.Text) != "" {
			listeners = v.Text
		}
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(l)) {
		stale := name == "advertised.listeners" && listeners != "" && namesOthers(l[name].Text, listeners)
		if has(name) || stale || slices.ContainsFunc(rivals(name), has) {
			names = append(names, l[name].Origin)
			delete(l, name)
		}
	}
	if names == nil {
		return nil
	}
	return []Ignored{{Reason: otherwiseReason, Names: names}}
}

// rivals are the settings that say the same as one, and would not count beside it.
func rivals(name string) []string {
	if name == "listeners" || name == "advertised.listeners" {
		return []string{"advertised.addr", "kafka.port"}
	}
	var all []string
	chain := func(names []string) {
		if i := slices.Index(names, name); i >= 0 {
			all = append(all, names[i+1:]...)
		}
	}
	for _, d := range settings.Broker() {
		chain(append([]string{d.Name}, d.Fallbacks...))
	}
	for _, d := range settings.Topic() {
		chain(d.Fallbacks)
	}
	return all
}

// namesOthers reports whether advertised.listeners has a name that listeners has not.
func namesOthers(advertised, listeners string) bool {
	names := func(list string) []string {
		all := settings.SplitList(strings.ToUpper(list))
		for i := range all {
			all[i], _, _ = strings.Cut(all[i], "://")
		}
		return all
	}
	known := names(listeners)
	return slices.ContainsFunc(names(advertised), func(name string) bool { return !slices.Contains(known, name) })
}

// listen has a node listen at the ports of KAFKA_ADVERTISED_LISTENERS, on every interface,
// where nothing says where: that is what Kafka's image does, in a container.
func (l layer) listen(others ...layer) {
	v, ok := l["advertised.listeners"]
	if !ok || slices.ContainsFunc(append(others, l), func(o layer) bool { return strings.TrimSpace(o["listeners"].Text) != "" }) {
		return
	}
	v.Text = advertisedHost.ReplaceAllString(v.Text, "://0.0.0.0:")
	l["listeners"] = v
}

// advertisedHost matches the host of a listener, which may be an IPv6 address.
var advertisedHost = regexp.MustCompile(`://(\[[^]]*\]|[^:,]*):`)

// overruled are the settings of a file that Kafka's variables say otherwise, as they do in
// Kafka's image.
func (l layer) overruled(kafka layer) []Ignored {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(kafka)) {
		if v, ok := l[name]; ok && v.Text != kafka[name].Text {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil
	}
	return []Ignored{{Reason: fileReason, Names: names}}
}

// dataMark is in every data directory that chronik has begun.
const dataMark = "meta.properties"

// keepData passes over where Kafka's variables have the data, if there is none yet, and
// there is some where it is without them: a node that was started before they counted goes
// on with what it has, and is warned.
func (l layer) keepData(file layer, nearer ...layer) ([]string, error) {
	v, ok := l["log.dirs"]
	if !ok {
		if v, ok = l["log.dir"]; !ok {
			return nil, nil
		}
	}
	with, err := merge(append([]layer{file, l}, nearer...)...)
	if err != nil {
		return nil, err
	}
	without, err := merge(append([]layer{file}, nearer...)...)
	if err != nil {
		return nil, err
	}
	if hasData(dataDir(with)) || !hasData(dataDir(without)) {
		return nil, nil
	}
	delete(l, "log.dirs")
	delete(l, "log.dir")
	return []string{fmt.Sprintf("%s=%s is passed over, since there is no data yet, and there is in %s: move that, or name it in CHRONIK_LOG_DIRS",
		v.Origin, v.Text, dataDir(without))}, nil
}

func hasData(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, dataMark))
	return err == nil
}
