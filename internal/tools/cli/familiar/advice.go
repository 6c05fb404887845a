package familiar

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Advice says what to do without flags of other tools that have no exact translation.
type Advice struct {
	// Ours is the command that it applies to, or "" for all.
	Ours string
	// Flags has the flags' names, without dashes and with spaces between them.
	Flags string
	Text  string
}

// AllAdvice returns the advice for all commands.
func AllAdvice() []Advice {
	const (
		login     = "keep TLS and the login in a profile (chronik profile create), or in a file for --command-config"
		noPattern = "it takes names and no pattern; chronik topic list PATTERN shows the names that match"
	)
	return []Advice{
		{"", "X", "name the cluster with --brokers, and " + login},
		{"", "tls-enabled sasl-mechanism", login},
		{"", "password", "a password is asked for, or read from standard input or --password-file"},
		{"", "zookeeper", "there is no ZooKeeper, so name the cluster with --brokers"},
		{"", "broker-list", "name the cluster with --brokers"},
		{"", "no-confirm", "--yes skips the question"},
		{"topic produce", "acks request-required-acks sync", "leave it out, since the command always waits for acks=all"},
		{"topic produce", "property reader-property", `-f '%k:%v\n' reads a key and a value from each line, here with a colon between them`},
		{"topic produce", "compression-codec", "--compression names the codec"},
		{"topic produce", "schema-id schema-key-id", "--schema and --key-schema take an id or a subject"},
		{"topic produce", "allow-auto-topic-creation", "create the topic first, with chronik topic create"},
		{"topic consume", "property formatter-property formatter meta-only", `-f says what to print, as in -f '%p %o %k %v\n'`},
		{"topic consume", "r regex include whitelist", noPattern},
		{"topic consume", "use-schema-registry", "--decode shows records with a schema as JSON"},
		{"topic consume", "read-committed isolation-level", "it reads only committed records, unless it has --uncommitted"},
		{"topic consume", "timeout-ms", "--exit ends it at the current end of the partitions"},
		{"topic list", "r regex", "leave it out, since the argument is always a pattern"},
		{"topic list", "d detailed", "chronik topic describe shows a topic's partitions"},
		{"topic describe", "p print-partitions c print-configs s print-summary", "leave it out, since partitions and settings are always shown"},
		{"topic describe", "r regex", noPattern},
		{"topic describe", "under-replicated-partitions under-min-isr-partitions unavailable-partitions",
			"chronik cluster health reports such partitions"},
		{"topic delete", "r regex", noPattern},
		{"group describe", "s print-summary c print-commits state verbose", "leave it out, since state, members and offsets are always shown"},
		{"group describe", "r regex all-groups", "chronik group list shows all groups with their lag"},
		{"group seek", "to-datetime", "write --to @2026-12-18T10:00Z for UTC, and leave out the Z for local time"},
	}
}

// FlagAdvice says what to do without a flag that the command lacks, or returns "". name has no dashes.
func FlagAdvice(c *cobra.Command, name string) string {
	for _, a := range AllAdvice() {
		if (a.Ours == "" || c.CommandPath() == c.Root().Name()+" "+a.Ours) && slices.Contains(strings.Fields(a.Flags), name) {
			return a.Text
		}
	}
	return ""
}
