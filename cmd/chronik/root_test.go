package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/cli"
)

func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, below := range c.Commands() {
		eachCommand(below, visit)
	}
}

func readAll(t *testing.T, pattern string) string {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	var all []byte
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	return string(all)
}

// Each command has help, leaves the global flags their meaning, and has a script that pins its JSON.
func TestEveryCommandIsComplete(t *testing.T) {
	root, scripts := newRoot(&cli.Env{}), readAll(t, "testdata/script/*.txtar")
	eachCommand(root, func(c *cobra.Command) {
		path := c.CommandPath()
		if c.Short == "" {
			t.Errorf("%s has no Short", path)
		}
		root.PersistentFlags().VisitAll(func(global *pflag.Flag) {
			if c.Flag(global.Name) != global {
				t.Errorf("%s hides --%s", path, global.Name)
			}
		})
		if c.HasSubCommands() {
			return
		}
		if c.RunE == nil || c.Args == nil || !strings.Contains(c.Example, path) {
			t.Errorf("%s needs RunE, Args and an Example of itself", path)
		}
		if !regexp.MustCompile(`(?m)^pinned ` + path + `\s`).MatchString(scripts) {
			t.Errorf("no script has the line \"pinned %s\"; add it, and run that script with -update", path)
		}
	})
}

// Each example is taken by the real tree, whose commands are replaced by ones that do nothing.
func TestExamplesParse(t *testing.T) {
	invocation := regexp.MustCompile(`(?m)^(?:[^#\n]*[|&])? *chronik ((?:'[^']*'|"[^"]*"|[^|&<>#\n])*)`)
	word := regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`)
	eachCommand(newRoot(&cli.Env{}), func(c *cobra.Command) {
		examples := invocation.FindAllStringSubmatch(strings.ReplaceAll(c.Example, "\\\n", ""), -1)
		if c.Example != "" && len(examples) == 0 {
			t.Errorf("no example of %s is understood", c.CommandPath())
		}
		for _, example := range examples {
			args := word.FindAllString(example[1], -1)
			for i := range args {
				args[i] = strings.Trim(args[i], `'"`)
			}
			var out strings.Builder
			env := &cli.Env{Out: &out, Err: &out}
			root, ran := newRoot(env), false
			eachCommand(root, func(c *cobra.Command) {
				if c.Runnable() {
					c.RunE = func(*cobra.Command, []string) error { ran = true; return nil }
				}
			})
			if env.Run(t.Context(), root, args); !ran {
				t.Errorf("chronik %s: %s", example[1], &out)
			}
		}
	})
}

// The table of an operator's day promises only what day.txtar runs.
func TestTheDayIsRun(t *testing.T) {
	script := readAll(t, "testdata/script/day.txtar")
	rows := regexp.MustCompile(`(?m)^\| [^|]+ \| (\d): ([^|]+)\|`).FindAllStringSubmatch(readAll(t, "../../docs/operate.md"), -1)
	if len(rows) == 0 {
		t.Fatal("docs/operate.md has no table of tasks")
	}
	for _, row := range rows {
		commands := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[2], -1)
		if len(commands) != int(row[1][0]-'0') {
			t.Errorf("the number is wrong: %s", row[0])
		}
		for _, c := range commands {
			if !strings.Contains(script, "chronik "+c[1]) {
				t.Errorf("day.txtar does not run %s", c[0])
			}
		}
	}
}
