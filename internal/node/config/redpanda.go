package config

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// redpandaVariable has the command line `redpanda start FLAGS`, if that has started the node. The image's rpk sets it.
const redpandaVariable = environmentPrefix + "REDPANDA_COMMAND"

// redpandaOptions holds the values of flags by their names with dashes, and those of properties by their names.
type redpandaOptions map[string]string

var (
	// redpandaFlag matches the start of a flag. All up to the next one is its value, as a --set may have spaces.
	redpandaFlag = regexp.MustCompile(`\s--?[a-z]`)
	// redpandaProperty matches a property in a bootstrap file, with the indented lines that follow it.
	redpandaProperty = regexp.MustCompile(`(?m)^["']?(\w+)["']?\s*:(.*(?:\n[ \t-].*)*)`)
	// redpandaSecurity matches the options that keep clients out, or encrypt.
	redpandaSecurity = regexp.MustCompile(`(?i)sasl|tls|ssl|auth|kerberos|oidc|audit|fips|cert|acl`)
	// redpandaAddresses matches the properties that say what the flags for addresses say.
	redpandaAddresses = regexp.MustCompile(`kafka_api|rpc_api|rpc_server|seed_servers|^redpanda$`)
)

// readRedpandaOptions reads the bootstrap file, the variables and the command line of Redpanda, each of which overrides the former.
func (s Surroundings) readRedpandaOptions(command string) redpandaOptions {
	o := make(redpandaOptions)
	unquote := func(text string) string { return strings.Trim(text, "\"' \t\r\n") }
	if s.Root != nil {
		text, _ := fs.ReadFile(s.Root, redpandaBootstrap[1:]) // fromRedpanda has checked it
		for _, m := range redpandaProperty.FindAllStringSubmatch(string(text), -1) {
			text, _, _ := strings.Cut(m[2], " #")
			o[m[1]] = unquote(text)
		}
	}
	flags := make(map[string][]string)
	for _, flag := range strings.Split(redpandaFlag.ReplaceAllString(command, "\x00$0"), "\x00")[1:] {
		flag = strings.TrimSpace(flag)
		end := strings.IndexAny(flag+" ", "= \t\r\n")
		name, text := flag[:end], unquote(strings.TrimPrefix(flag[end:], "="))
		if name == "--set" {
			name, text, _ = strings.Cut(text, "=")
			o[strings.TrimPrefix(name, "redpanda.")] = unquote(text)
			continue
		}
		if name == "-s" {
			name = "--seeds"
		}
		flags[name] = append(flags[name], text)
	}
	for _, flag := range strings.Fields("seeds kafka-addr advertise-kafka-addr rpc-addr advertise-rpc-addr schema-registry-addr pandaproxy-addr") {
		variable := "REDPANDA_" + strings.ToUpper(strings.NewReplacer("-addr", "_address", "-", "_").Replace(flag))
		if text := lookupEnvironment(s.Environ, variable); text != "" {
			o["--"+flag] = text
		}
	}
	for name, texts := range flags {
		o[name] = strings.Join(texts, ",")
	}
	return o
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
	if s.has(redpandaBootstrap) {
		if _, err := fs.ReadFile(s.Root, redpandaBootstrap[1:]); err != nil {
			return nil, nil, openError(redpandaBootstrap, err)
		}
	}
	o := s.readRedpandaOptions(command)
	if file := cmp.Or(o.take("--config"), redpandaFile); s.has(file) {
		return nil, nil, fmt.Errorf("chronik does not read Redpanda's %s: take the file away, and give its addresses as flags "+
			"such as --kafka-addr, and its other settings as CHRONIK_ variables", file)
	}
	if err := o.refuseUnread(); err != nil {
		return nil, nil, err
	}
	l := make(layer)
	l.setFor("redpanda start", adminSetting, ":9644")
	l.setFor("redpanda start", "default.replication.factor", "1")
	l.setFor("redpanda start", "group.initial.rebalance.delay.ms", "0")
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
		return !strings.HasSuffix(option, "disable_tls") && !slices.Contains([]string{"false", "none", "disabled", "null"}, text)
	}
	return strings.ContainsAny(text, "{[") && redpandaSecurity.MatchString(text)
}

// refuseUnread refuses the options that ask for security or name addresses, and that chronik does not translate.
func (o redpandaOptions) refuseUnread() error {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if asksRedpandaForSecurity(name, strings.ToLower(o[name])) {
			return fmt.Errorf("%s asks for security, which chronik does not take in Redpanda's form: leave it out, or start the "+
				"container without a command, and with Kafka's settings for TLS and SASL as KAFKA_ variables", LeadingName(name))
		}
		if redpandaAddresses.MatchString(name) {
			return fmt.Errorf("chronik does not read Redpanda's property %s: give the addresses with --kafka-addr, "+
				"--advertise-kafka-addr, --rpc-addr, --advertise-rpc-addr and --seeds", LeadingName(name))
		}
	}
	return nil
}
