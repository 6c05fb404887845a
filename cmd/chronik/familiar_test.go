package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/familiar"
)

// resolve returns the command line that would run, or else the message.
func resolve(line string) (runs, message string) {
	args, err := familiar.Resolve(newRoot(&cli.Env{}), strings.Fields(line), cli.IsDestructive)
	if err != nil {
		return "", err.Error()
	}
	return strings.Join(args, " "), ""
}

// Each entry names a command and flags that exist, hides none of ours, and runs nothing destructive.
func TestFamiliarNamesLeadToOurCommands(t *testing.T) {
	seen := map[string]bool{}
	for _, e := range familiar.Table() {
		ours, always := commandOf(t, e.Ours)
		if err := ours.ParseFlags(always); e.Ours != "" && (err != nil || ours.HasSubCommands() || ours.Flags().NArg() > 0) {
			t.Errorf("%q is no command: %v", e.Ours, err)
		}
		for theirs, replacement := range e.Flags {
			c, _ := commandOf(t, e.Ours)
			if err := c.ParseFlags(strings.Fields(strings.NewReplacer("VALUE...", "1", "VALUE", "1").Replace(replacement))); err != nil {
				t.Errorf("%s %s: %v", e.Ours, replacement, err)
			}
			if err := c.ParseFlags([]string{theirs + "=1"}); err == nil || !strings.HasPrefix(err.Error(), "unknown ") {
				t.Errorf("%s has %s itself", e.Ours, theirs)
			}
		}
		for _, name := range slices.Concat(e.Aliases, e.Names) {
			runs, message := resolve(name)
			switch alias := slices.Contains(e.Aliases, name); {
			case seen[name]:
				t.Errorf("%s is in the table twice", name)
			case alias && (runs != e.Ours || cli.IsDestructive(ours)):
				t.Errorf("the alias %s runs %q: %s", name, runs, message)
			case !alias && (runs != "" || !strings.Contains(message, ours.CommandPath()) && e.Ours != ""):
				t.Errorf("%s runs %q, or does not suggest %s: %s", name, runs, e.Ours, message)
			}
			seen[name] = true
		}
		for _, found := range regexp.MustCompile(`\bchronik((?: [a-z]+)+)`).FindAllStringSubmatch(e.Note, -1) {
			if c, _ := commandOf(t, found[1]); c.HasSubCommands() {
				t.Errorf("the note of %s names no command: %s", e.Ours, found[0])
			}
		}
	}
}

func TestFamiliarLinesThatMeanTheSameRun(t *testing.T) {
	for line, want := range map[string]string{
		"-b a:1 produce orders -k --topic":                 "topic produce orders -k --topic -b a:1",
		"consume --topic=orders --from-beginning -n 1":     "topic consume orders --offset start -n 1",
		"topic create --replication-factor 3 --topic t":    "topic create t --replicas 3",
		"registry schema create --schema a.avsc a-value":   "schema register a-value a.avsc",
		"topic produce orders -k --topic":                  "topic produce orders -k --topic",
		"topic describe orders --delete":                   "topic describe orders --delete", // cobra refuses it
		"topic alter orders --replication-factor 2 --yes":  "topic alter orders --replication-factor 2 --yes",
		"group describe --group g --bootstrap-server a:1 ": "group describe g --bootstrap-server a:1",
	} {
		if runs, message := resolve(line); runs != want {
			t.Errorf("%s runs %q: %s", line, runs, message)
		}
	}
}

func TestOtherFamiliarLinesAreTranslated(t *testing.T) {
	for line, want := range map[string]string{
		"topic alter-config orders --set retention.ms=1d":                                 "topic alter orders --config retention.ms=1d",
		"topic alter-config orders --delete retention.ms":                                 "topic alter orders --unset retention.ms",
		"topic alter orders --delete retention.ms":                                        "topic alter orders --unset retention.ms",
		"topic trim-prefix orders -o 120 -p 1 --no-confirm":                               "topic trim orders --before 120 -p 1",
		"topic delete --topic orders -y":                                                  "topic delete orders",
		"topics --create --topic t --partitions 3 --replication-factor 2":                 "topic create t --partitions 3 --replicas 2",
		"bin/kafka-topics.sh --bootstrap-server a:1 --list":                               "topic list --bootstrap-server a:1",
		"consumer-groups --reset-offsets --group g --shift-by -5 --all-topics --execute":  "group seek g --by -5",
		"group reset g --to-earliest --topics a,b":                                        "group seek g --to start --topic a --topic b",
		"kafka-configs --alter --entity-type topics --entity-name t --add-config a=1,b=2": "topic alter t --config a=1 --config b=2",
		"security acl create --allow-principal User:a --operation read --topic *":         "acl create --principal User:a --operation read --topic '*'",
		"node add 4": "node join 4",
		"kafka-consumer-groups.sh --reset-offsets --group g --by-duration PT1H": "group seek g --to @-1h",
		"group seek g --by-duration P1DT2H30M":                                  "group seek g --to @-1d2h30m",
		"cluster partitions balance --profile p":                                "cluster balance --dry-run --profile p",
	} {
		runs, message := resolve(line)
		if lines := strings.Split(message, "\n"); runs != "" || len(lines) < 2 || lines[1] != "  chronik "+want {
			t.Errorf("%s runs %q: %s", line, runs, message)
		}
	}
}

// A line whose translation could mean something else, or would show a secret, gets examples.
func TestDoubtfulLinesAreNotTranslated(t *testing.T) {
	for line, want := range map[string]string{
		"topic add-partitions zebra --num 3":                                      "not the number to add",
		"topic alter-config -r zebra.* --set retention.ms=1":                      "Use chronik topic alter.",
		"topic trim-prefix zebra -o 5 -X brokers=other:1":                         "It has no flag -X; name the cluster with --brokers",
		"group offset-delete zebra":                                               "Without it, it deletes the group",
		"acls --add --deny-principal zebra --operation all --cluster":             "It has no flag --deny-principal.",
		"security user create alice -p zebra":                                     "It asks for the password",
		"topics --alter --topic t --config ssl.key.password=zebra":                "Use chronik topic alter.",
		"configs --alter --entity-type=topics --topic t --add-config a=[zebra,b]": "Use chronik topic alter.",
		"group reset zebra --by-duration P1M":                                     "Use chronik group seek.",
		"topics --delete --topic":                                                 "Use chronik topic delete.",
		"registry":                                                                "registry subject list",
		"kafka-consumer-groups.sh --help":                                         "chronik group seek",
		"cluster partitions":                                                      "chronik cluster balance --dry-run",
	} {
		if runs, message := resolve(line); runs != "" || !strings.Contains(message, want) || strings.Contains(message, "zebra") {
			t.Errorf("%s runs %q: %s", line, runs, message)
		}
	}
}

// Advice is for flags that the command lacks.
func TestAdviceIsForForeignFlags(t *testing.T) {
	for _, a := range familiar.AllAdvice() {
		for name := range strings.FieldsSeq(a.Flags) {
			c, rest := commandOf(t, a.Ours)
			flag := "--" + name
			if len(name) == 1 {
				flag = flag[1:]
			}
			if err := c.ParseFlags([]string{flag + "=1"}); len(rest) > 0 || err == nil || !strings.HasPrefix(err.Error(), "unknown ") {
				t.Errorf("%q is no command, or has %s itself", a.Ours, flag)
			}
			if got := familiar.FlagAdvice(c, name); got != a.Text {
				t.Errorf("%s %s gets %q", a.Ours, flag, got)
			}
		}
	}
}

// The table in the manual names only commands that exist, and only names of rpk that lead to ours.
func TestTheManualsTableOfTools(t *testing.T) {
	_, table, _ := strings.Cut(readAll(t, "../../docs/start/from-kafka.md"), "| `chronik` | rpk |")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := regexp.MustCompile("(?m)^\\| [^|]+ \\| (`[^|]+) \\|([^|]+)\\|").FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		t.Fatal("docs/start/from-kafka.md has no table of tools")
	}
	for _, row := range rows {
		for _, found := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1]+row[2], -1) {
			_, rest, _ := newRoot(&cli.Env{}).Find(strings.Fields(found[1]))
			if runs, _ := resolve(found[1]); runs == found[1] && len(rest) > 0 {
				t.Errorf("%s is neither ours nor familiar", found[0])
			}
		}
	}
}
