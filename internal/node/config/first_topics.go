package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The variables with which the image wurstmeister/kafka creates topics, and that of Debezium's image. chronik reads them in
// its image only.
const (
	firstTopicsVariable    = kafkaPrefix + "CREATE_TOPICS"
	topicSeparatorVariable = firstTopicsVariable + "_SEPARATOR"
	debeziumTopicsVariable = "CREATE_TOPICS"
)

// FirstTopic is a topic that the node creates at its start, unless it exists.
type FirstTopic struct {
	Name              string
	Partitions        int32
	ReplicationFactor int16
	CleanupPolicy     string // "": the default
}

// firstTopics parses KAFKA_CREATE_TOPICS. A malformed entry gives a warning and not an error, because Kafka's images start
// whatever the variable holds. The controller checks names and policies.
func (s Surroundings) firstTopics() (topics []FirstTopic, warnings []string) {
	if !s.inImage() {
		return nil, nil
	}
	// Each character separates entries, as in the shell's IFS.
	separators := cmp.Or(unquoteDollar(lookupEnvironment(s.Environ, topicSeparatorVariable)), ",")
	separates := func(r rune) bool { return strings.ContainsRune(separators, r) }
	variable := firstTopicsVariable
	if lookupEnvironment(s.Environ, variable) == "" {
		variable = debeziumTopicsVariable
	}
	for entry := range strings.FieldsFuncSeq(lookupEnvironment(s.Environ, variable), separates) {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		fields := slices.Concat(strings.SplitN(entry, ":", 4), make([]string, 3))
		partitions, _ := strconv.ParseUint(fields[1], 10, 31) // 0 or the maximum if it fails; the controller refuses the maximum
		replicas, _ := strconv.ParseUint(fields[2], 10, 15)
		if partitions == 0 || replicas == 0 {
			warnings = append(warnings, fmt.Sprintf("%s: %q is not created: write it as NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY], "+
				"with numbers from 1", variable, entry))
			continue
		}
		topics = append(topics, FirstTopic{fields[0], int32(partitions), int16(replicas), fields[3]})
	}
	return topics, warnings
}

// unquoteDollar returns what the shell's $'…' stands for, which wurstmeister's manual has for a newline. Other text is unchanged.
func unquoteDollar(text string) string {
	quoted, opens := strings.CutPrefix(text, "$'")
	quoted, closes := strings.CutSuffix(quoted, "'")
	if !opens || !closes {
		return text
	}
	var plain []rune
	for quoted != "" {
		r, _, rest, err := strconv.UnquoteChar(quoted, '\'')
		if err != nil { // the shell keeps the backslash of an unknown escape
			r, rest = rune(quoted[0]), quoted[1:]
		}
		plain, quoted = append(plain, r), rest
	}
	return string(plain)
}
