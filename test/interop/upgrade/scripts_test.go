package upgrade

import "testing"

func TestAChangedLineMustFailInItsOldForm(t *testing.T) {
	differences := []difference{
		{"s", "stdout 'old", "stdout 'new"}, {"s", "! run a", "run a"}, {"s", "eventually 'it''s old", "eventually 'it''s new"},
		{"s", "run b\n", "run c\n"}, {"other", "run d", "run e"},
	}
	for line, want := range map[string]string{
		"stdout 'old one'\n":             "! stdout 'old one'\nstdout 'new one'\n",
		"! run a\n":                      "run a\nrun a\n",
		"eventually 'it''s old' run a\n": "eventually 'it''s new' run a\n! stdout 'it''s old'\n",
		"run b\nrun b\n":                 "run b\n! run b\nrun c\n",
		"run b --flag\n":                 "run b --flag\n",
		"run d\n":                        "run d\n",
	} {
		if got := rewrite("s", line, differences); got != want {
			t.Errorf("%q became %q; want %q", line, got, want)
		}
	}
}
