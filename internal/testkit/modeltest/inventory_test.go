package modeltest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Each row of the inventory has a reader, a comparison and an operation, and its items pass through each command.
func TestEveryRowOfTheInventory(t *testing.T) {
	var operations []string
	for _, row := range loss.Inventory() {
		s := subjectFor(row)
		if (s.read == nil) != row.Listed || s.compare == nil || s.operation == "" {
			t.Fatalf("subjectFor lacks a way to read, compare or change %s", row.What)
		}
		operations = append(operations, s.operation)
	}
	items := func(arguments string) (text string) {
		for _, o := range itemOperations() {
			if o.name != "item-"+loss.KindTransaction {
				text += fmt.Sprintln(o.name, arguments)
			}
		}
		return text
	}
	const (
		begin = "cluster nodes=1 logins=1 sides=%d tiered=%d\nside-topic\nside-write\nside-commit\n"
		open  = "item-transaction\n"
	)
	two := fmt.Sprintf(begin, changingSides, 0) + items("item=0") + items("item=1 side=2") + "side-mirror\n"
	var w worker
	defer w.close()
	for name, text := range map[string]string{
		"promotion": two + "side-drill\n" + items("item=1 value=0") + open + "side-promote\nside-write\n" + items("value=2") +
			"side-reverse\nside-promote",
		"failover": two + open + "side-failover\nside-write\n" + items("item=1 value=0") + items("value=2") + "side-reverse copy=1",
		"restore":  fmt.Sprintf(begin, restoringSide, firstTiered) + items("") + open + "side-restore settle=1 take-over=1",
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Parse(text)
			require.NoError(t, err)
			result := w.run(s)
			for _, f := range result.Failures {
				t.Error(f)
			}
			for _, step := range s.steps {
				name := step.operation.name
				needsSource := name == "item-"+loss.KindMirror && !s.has("side-mirror")
				if result.Effective[name] == 0 && !needsSource {
					t.Errorf("%s has no effect", name)
				}
			}
			if i := slices.IndexFunc(operations, func(name string) bool { return !s.has(name) }); i >= 0 {
				t.Errorf("the scenario lacks %s", operations[i])
			}
			if t.Failed() {
				t.Logf("save it, and run make model REPLAY=file\n%s", strings.TrimSpace(text))
			}
		})
	}
}
