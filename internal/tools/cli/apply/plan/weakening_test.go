package plan

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestWeakeningARuleAsks(t *testing.T) {
	t.Parallel()
	target := newTarget(t, brokertest.Start(t, t.TempDir(), withACLs...).Addr, unlimited)
	subject := func(name, level string) string {
		return "schemas: {" + name + `: {text: '"int"', compatibility: ` + level + "}}"
	}
	topic := func(settings string) string { return "topics: {t: {settings: {" + settings + "}}}" }
	require.NoError(t, target.makeAndApply(t.Context(), parse(t,
		topic("value.schema.validation: payload")+"\n"+`schemas: {own: {text: '"int"', compatibility: full}, inherits: {text: '"int"'}}`)))
	for text, want := range map[string]bool{
		subject("own", "none"):                 true,
		subject("own", "backward_transitive"):  true,
		subject("own", "full_transitive"):      false,
		subject("inherits", "none"):            true,
		subject("inherits", "forward"):         true,
		subject("inherits", "backward"):        false,
		subject("inherits", "full"):            false,
		subject("new", "none"):                 false,
		topic("value.schema.validation: none"): true,
		topic("value.schema.validation: id"):   true,

		topic("value.schema.validation: payload, schema.validation.action: log"): true,
		topic("value.schema.validation: payload, key.schema.validation: id"):     false,
	} {
		p, err := target.Make(t.Context(), parse(t, text))
		require.NoError(t, err)
		if got := slices.ContainsFunc(p.Steps, (*Step).Removes); got != want || len(p.Steps) == 0 {
			t.Errorf("%s: %d steps, asks: %t", text, len(p.Steps), got)
		}
	}
}
