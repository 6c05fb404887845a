package config

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/require"
)

var updateDocs = flag.Bool("update", false, "rewrite docs/reference/settings.md")

const settingsDoc = "../../../docs/reference/settings.md"

// docs/reference/settings.md is generated from the tables of package settings, from "Node settings" on. The test fails
// if the page is out of date.
func TestSettingsDoc(t *testing.T) {
	got, err := os.ReadFile(settingsDoc)
	require.NoError(t, err)
	head, _, _ := strings.Cut(string(got), "\n## Node settings\n")
	want := head + renderSettings() + renderWithoutEffect()
	if *updateDocs {
		require.NoError(t, os.WriteFile(settingsDoc, []byte(want), 0o644))
	} else if string(got) != want {
		t.Error("docs/reference/settings.md is out of date; run: make settings")
	}
}

func renderSettings() string {
	var out strings.Builder
	for _, section := range []struct {
		title, intro, lastColumn string
		table                    []settings.Definition
	}{
		{"Node settings", "These are chronik's own settings of the server process. A node reads them at startup.\n" +
			"Kafka's clients and tools do not see them.",
			"", settings.Process()},
		{"Broker settings", "The last column says how to change a setting. *Restart* means that a node reads the setting only at startup.\n" +
			"*Run time* means that you can also change the setting while the node runs.",
			"changes", settings.Broker()},
		{"Topic settings", "Every topic setting can be changed at run time. Where the column *default* names a broker setting,\n" +
			"a topic without a value of its own uses the value of that broker setting.",
			"", settings.Topic()},
		{"Group settings", "These settings apply to KIP-848 consumer groups, share groups and Streams groups, and can be changed at run time.\n" +
			"Where the column *default* names a broker setting, a group without a value of its own uses the value of that broker setting.",
			"", settings.Group()},
		{"Client metrics settings", "These settings belong to a [subscription](../operate/clients.md#subscribe), which tells clients what\n" +
			"metrics to push. They can be changed at run time.",
			"", settings.Subscription()},
	} {
		fmt.Fprintf(&out, "\n## %s\n\n%s\n\n", section.title, section.intro)
		header := []string{"setting", "description", "type and valid values", "default"}
		if section.lastColumn != "" {
			header = append(header, section.lastColumn)
		}
		out.WriteString(tableRow(header...) + strings.Repeat("|---", len(header)) + "|\n")
		for _, d := range section.table {
			cells := []string{nameCell(&d), withCode(d.Doc), valuesCell(&d), defaultCell(&d), changesCell(&d)}
			out.WriteString(tableRow(cells[:len(header)]...))
		}
	}
	return out.String()
}

func renderWithoutEffect() string {
	byReason := make(map[string][]string)
	unused := settings.Unused()
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		cell := code(name)
		if _, ok := settings.BrokerScope.Lookup(name); ok {
			cell += " (run time)"
		}
		if successor := settings.Successor(name); successor != "" {
			cell += " (use " + code(successor) + ")"
		}
		byReason[unused[name]] = append(byReason[unused[name]], cell)
	}
	out := "\n## Kafka's settings without effect\n\n" +
		"A node accepts these broker settings at startup, so that your `server.properties` from Kafka works unchanged. They do nothing\n" +
		"in chronik, and the node lists them in its log. Those marked *(run time)* are also accepted while the node runs,\n" +
		"and still have no effect.\n\n" +
		"There are two exceptions:\n\n" +
		"- A node refuses to start with a setting that asks for a protection, or for a place of data, that chronik would not give.\n" +
		"  Examples are `create.topic.policy.class.name` and `ssl.provider`.\n" +
		"- `inter.broker.listener.name` and `security.inter.broker.protocol` can still select the certificates that nodes use\n" +
		"  with each other.\n\n" +
		"| why they have no effect | settings |\n|---|---|\n"
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		out += tableRow(withCode(reason), strings.Join(byReason[reason], ", "))
	}
	return out
}

func nameCell(d *settings.Definition) string {
	switch short, hasFlag := FlagOf(d.Name); {
	case hasFlag && IsClusterFlag(short):
		return code(d.Name) + "<br>" + code("raft-cluster --"+short)
	case hasFlag:
		return code(d.Name) + "<br>" + code("--"+short)
	case d.PerMechanism:
		return code(d.Name) + "<br>*per listener, per mechanism*"
	case d.PerListener:
		return code(d.Name) + "<br>*per listener*"
	}
	return code(d.Name)
}

func valuesCell(d *settings.Definition) string {
	cell := d.Type.String()
	for _, part := range [][2]string{{"", d.ValidText()}, {"at least ", d.Least}, {"at most ", d.Most}} {
		if part[1] != "" {
			cell += "<br>" + part[0] + code(part[1])
		}
	}
	return cell
}

func defaultCell(d *settings.Definition) string {
	var sources []string
	for _, name := range d.Fallbacks {
		sources = append(sources, code(name))
	}
	switch {
	case !d.Null && d.Default == "":
		sources = append(sources, "empty")
	case !d.Null:
		sources = append(sources, code(d.Default))
	case len(sources) == 0:
		return "unset"
	}
	return strings.Join(sources, ", else ")
}

func changesCell(d *settings.Definition) string {
	switch d.Update {
	case settings.ReadOnly:
		return "restart"
	case settings.DynamicOnly:
		return "only at run time"
	default:
		return "run time"
	}
}

// codeWords matches what a description has to show literally: words with an inner dot, underscore or the like.
var codeWords = regexp.MustCompile(`(__|-D)?\.?\w+(([._=:@/]+|,|;|-)\w+)*/?|\*`)

// withCode sets the names of settings, and other literal text in a description, as code.
func withCode(text string) string {
	return codeWords.ReplaceAllStringFunc(text, func(word string) string {
		if !strings.ContainsAny(word, "._=:@/*") {
			return word
		}
		return code(word)
	})
}

func code(text string) string { return "`" + text + "`" }

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
