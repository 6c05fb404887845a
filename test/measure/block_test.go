package measure

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// oneFigure is a measurement that prints a table, and then returns err.
type oneFigure struct{ err error }

func (oneFigure) Check() error { return nil }

func (f oneFigure) Run(_ context.Context, env *harness.Env) error {
	figures := table.New("Title")
	figures.Row("rate").Add("A", 3)
	figures.Print(env.Out)
	return f.err
}

func TestOnlyACompleteRunOfACommitReachesTheManual(t *testing.T) {
	const old, commit = "<!-- figures a -->\nold\n<!-- end figures -->\n", "commit 0123456789ab"
	for _, c := range []struct {
		block, version string
		failure        error
		written        bool
	}{
		{"a", commit, nil, true},
		{"a", commit, io.EOF, false},
		{"b", commit, nil, false},
		{"a", commit + ", modified", nil, false},
		{"a", "commit unknown", nil, false},
	} {
		line, err := parseLine("mirroring -server here -only chronik --block=" + c.block + " -gib 1")
		require.NoError(t, err)
		dir := t.TempDir()
		line.measurement, line.env.Server, line.block.page = oneFigure{c.failure}, filepath.Join(dir, "server"), filepath.Join(dir, "page.md")
		require.NoError(t, os.WriteFile(line.env.Server, []byte("#!/bin/sh\necho "+c.version), 0o700))
		require.NoError(t, os.WriteFile(line.block.page, []byte(old), 0o600))
		err = line.run(t.Context(), io.Discard, io.Discard)
		page, _ := os.ReadFile(line.block.page)
		if (err == nil) != c.written || (string(page) != old) != c.written {
			t.Errorf("%+v: %v\n%s", c, err, page)
		}
		for _, want := range []string{"| rate | 3 |", "measure mirroring -only chronik -gib 1`", commit} {
			if c.written && !strings.Contains(string(page), want) {
				t.Errorf("%q is not in\n%s", want, page)
			}
		}
	}
}

func TestEachTableOfTheManualNamesItsCommit(t *testing.T) {
	page, err := os.ReadFile("../../" + performancePage)
	require.NoError(t, err)
	blocks := regexp.MustCompile(`(?s)<!-- figures (\S+) -->\s*(.*?)\s*<!-- end figures -->`).FindAllStringSubmatch(string(page), -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no blocks")
	}
	for _, b := range blocks {
		name, content := b[1], b[2]
		if name == "compare-warm-up" { // it belongs to the tables of the same run
			continue
		}
		if !isExact(commitPattern.FindString(content)) {
			t.Errorf("%s names no commit, or a modified one: run make performance", name)
		}
	}
}
