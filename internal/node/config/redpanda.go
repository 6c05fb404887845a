package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// redpandaVariable has the command line `redpanda start FLAGS`, if that has started the node. The image's rpk sets it.
const redpandaVariable = environmentPrefix + "REDPANDA_COMMAND"

// redpandaDefault is the origin of the settings in which Redpanda differs from Kafka by default.
const redpandaDefault = "redpanda start"

// redpandaOptions holds the values of flags by their names with dashes, and those of properties by their names.
type redpandaOptions map[string]string

var (
	// redpandaFlag matches the start of a flag. All up to the next one is its value, as a --set may have spaces.
	redpandaFlag = regexp.MustCompile(`\s--?[a-z]`)
	// redpandaSecurity matches the options that keep clients out, or encrypt.
	redpandaSecurity = regexp.MustCompile(`(?i)sasl|tls|ssl|auth|kerberos|oidc|audit|fips|cert|acl|superuser|bootstrap_user|` +
		`nodelete|noproduce|rbac`)
	// redpandaAddresses matches the properties that say what the flags for addresses say.
	redpandaAddresses = regexp.MustCompile(
		`kafka_api|rpc_api|rpc_server|seed_servers|(proxy|registry)_api|^(redpanda|pandaproxy|schema_registry|node_id)$|^admin($|[.[])`)
)

// redpandaRemedies has the properties that are about membership or data unless they have Redpanda's default, and what to do instead.
var redpandaRemedies = [...]struct{ name, harmless, instead string }{
	{"cloud_storage_enabled", "false", "name the bucket in CHRONIK_REMOTE_STORAGE_URL"},
	{"cluster_id", "null", "set CLUSTER_ID"},
	{"delete_topic_enable", "true", "set CHRONIK_DELETE_TOPIC_ENABLE=false"},
}

// readRedpandaOptions reads the bootstrap file, the variables and the command line of Redpanda, each of which overrides the former.
func (s Surroundings) readRedpandaOptions(command string) (redpandaOptions, error) {
	o := make(redpandaOptions)
	unquote := func(text string) string { return strings.Trim(text, "\"' \t\r\n") }
	if s.has(redpandaBootstrap) {
		text, err := fs.ReadFile(s.Root, redpandaBootstrap[1:])
		if err != nil {
			return nil, openError(redpandaBootstrap, err)
		}
		var all map[string]any
		if yaml.Unmarshal(text, &all) != nil { // the error may quote a secret
			return nil, fmt.Errorf("%s is not a YAML mapping: write each property once, as NAME: VALUE", redpandaBootstrap)
		}
		for name, value := range all {
			o[name] = fmt.Sprint(value)
			if value == nil {
				o[name] = "null"
			}
		}
	}
	flags := make(map[string][]string)
	cut := func(text string) (string, string) {
		end := strings.IndexAny(text+" ", "= \t\r\n")
		return text[:end], unquote(strings.TrimPrefix(text[end:], "="))
	}
	for _, flag := range strings.Split(redpandaFlag.ReplaceAllString(command, "\x00$0"), "\x00")[1:] {
		name, text := cut(strings.TrimSpace(flag))
		if name == "--set" {
			name, text = cut(text)
			o[strings.TrimPrefix(name, "redpanda.")] = text
			continue
		}
		if name == "-s" {
			name = "--seeds"
		}
		flags[name] = append(flags[name], text)
	}
	for flag := range strings.FieldsSeq("seeds kafka-addr advertise-kafka-addr rpc-addr advertise-rpc-addr schema-registry-addr pandaproxy-addr") {
		variable := "REDPANDA_" + strings.ToUpper(strings.NewReplacer("-addr", "_address", "-", "_").Replace(flag))
		if text := lookupEnvironment(s.Environ, variable); text != "" {
			o["--"+flag] = text
		}
	}
	if v := s.variable("RP_BOOTSTRAP_USER"); v.Text != "" {
		o[v.Origin] = v.Text
	}
	for name, texts := range flags {
		o[name] = strings.Join(texts, ",")
	}
	return o, nil
}

// take returns an option's value, and removes the option.
func (o redpandaOptions) take(name string) string {
	defer delete(o, name)
	return o[name]
}

// The files of Redpanda's image.
const (
	redpandaFile      = "/etc/redpanda/redpanda.yaml"
	redpandaBootstrap = "/etc/redpanda/.bootstrap.yaml"
)

// fromRedpanda returns the settings that mean what `redpanda start` was given, and the options that do nothing. It returns
// nothing if another command has started the node.
func (s Surroundings) fromRedpanda() (layer, []Ignored, error) {
	command := lookupEnvironment(s.Environ, redpandaVariable)
	if command == "" {
		return nil, nil, nil
	}
	o, err := s.readRedpandaOptions(command)
	if err != nil {
		return nil, nil, err
	}
	if file := cmp.Or(o.take("--config"), redpandaFile); s.has(file) {
		return nil, nil, fmt.Errorf("chronik does not read Redpanda's %s: take the file away, and give its addresses as flags "+
			"such as --kafka-addr, and its other settings as CHRONIK_ variables", file)
	}
	if err := o.refuseUnread(); err != nil {
		return nil, nil, err
	}
	l := make(layer)
	l.setFor(redpandaDefault, adminSetting, ":9644")
	l.setFor(redpandaDefault, "default.replication.factor", "1")
	l.setFor(redpandaDefault, "group.initial.rebalance.delay.ms", "0")
	l.setFor("--default-log-level", "log.level", levelOfLog4j(o.take("--default-log-level")))
	for property, name := range map[string]string{
		"auto_create_topics_enabled": "auto.create.topics.enable", "default_topic_partitions": "num.partitions",
		"default_topic_replications": "default.replication.factor", "group_initial_rebalance_delay": "group.initial.rebalance.delay.ms",
		"kafka_batch_max_bytes": "message.max.bytes", "log_cleanup_policy": "log.cleanup.policy", "log_retention_ms": "log.retention.ms",
		"retention_bytes": "log.retention.bytes", "rack": "broker.rack", "data_directory": "log.dirs",
	} {
		if text := o.take(property); text != "null" {
			l.setFor("Redpanda's "+property, name, text)
		}
	}
	if err := o.translateAddresses(l, s); err != nil {
		return nil, nil, err
	}
	if id := o["--node-id"]; id != "" {
		return nil, nil, fmt.Errorf("--node-id is %s, and in a cluster chronik takes a node's id from the end of its host name, which gives %s: "+
			"leave --node-id out", id, l["node.id"].Text)
	}
	if len(o) == 0 {
		return l, nil, nil
	}
	return l, []Ignored{{Reason: "these options of Redpanda have no counterpart in chronik", Names: slices.Sorted(maps.Keys(o))}}, nil
}

// setFor sets what an option of another image stands for, unless the text is empty.
func (l layer) setFor(option, name, text string) {
	if text != "" {
		l[name] = value{Text: text, Origin: option, Rank: fromKafkaVariable}
	}
}

func asksRedpandaForSecurity(option, text string) bool {
	switch {
	case strings.HasSuffix(option, "-addr"): // an address may end in |sasl
		return strings.Contains(strings.ReplaceAll(text, "|none", ""), "|")
	case redpandaSecurity.MatchString(option):
		return !strings.HasSuffix(option, "disable_tls") && !slices.Contains([]string{"false", "none", "disabled", "null", "[]"}, text)
	}
	return strings.ContainsAny(text, "{[") && redpandaSecurity.MatchString(text)
}

// refuseUnread refuses the options about security, membership or the place of data that chronik does not translate.
func (o redpandaOptions) refuseUnread() error {
	for _, r := range redpandaRemedies {
		if text, ok := o[r.name]; ok && !strings.EqualFold(text, r.harmless) {
			return fmt.Errorf("chronik does not read Redpanda's property %s: leave it out, and %s", r.name, r.instead)
		}
	}
	if strings.EqualFold(o["empty_seed_starts_cluster"], "false") && o["--seeds"] == "" {
		return errors.New("empty_seed_starts_cluster is false, and --seeds names no node: give all nodes the same --seeds")
	}
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if asksRedpandaForSecurity(name, strings.ToLower(o[name])) {
			return fmt.Errorf("%s asks for security, which chronik does not take in Redpanda's form: leave it out, or start the "+
				"container without a command, and with Kafka's settings for TLS and SASL as KAFKA_ variables", LeadingName(name))
		}
		if redpandaAddresses.MatchString(name) {
			return fmt.Errorf("chronik does not read Redpanda's property %s: leave it out, and use --kafka-addr, --advertise-kafka-addr, "+
				"--rpc-addr, --advertise-rpc-addr, --seeds, --node-id, --schema-registry-addr, --pandaproxy-addr or CHRONIK_ADMIN_ADDR", LeadingName(name))
		}
	}
	return nil
}
