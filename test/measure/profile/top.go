package profile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	pprof "github.com/google/pprof/profile"
)

// topFunctions is how many functions of each profile are shown.
const topFunctions = 25

// top is one list of functions.
type top struct {
	kind, what string
	flags      []string
}

// tops returns the lists to print, without the cost of profiling itself. The block and mutex lists show only chronik's
// functions, because all waiting happens in the same few functions of the runtime.
func tops() []top {
	ours := []string{"-show=chronik/", "-ignore=chronik/internal/node/admin"}
	allocs := func(order, index string) []string {
		return []string{order, "-sample_index=" + index, "-ignore=runtime/pprof|chronik/internal/node/admin"}
	}
	return []top{
		{"cpu", "CPU, by what functions take themselves", []string{"-flat"}},
		{"cpu", "CPU, with all that they call", []string{"-cum"}},
		{"allocs", "bytes allocated, by functions themselves", allocs("-flat", "alloc_space")},
		{"allocs", "bytes allocated, with all that they call", allocs("-cum", "alloc_space")},
		{"allocs", "objects allocated, by functions themselves", allocs("-flat", "alloc_objects")},
		{"block", "waiting, idle goroutines too, by functions themselves", append([]string{"-flat"}, ours...)},
		{"block", "waiting, with all that they call", append([]string{"-cum"}, ours...)},
		{"mutex", "others kept waiting, by functions themselves", append([]string{"-flat"}, ours...)},
		{"mutex", "others kept waiting, with all that they call", append([]string{"-cum"}, ours...)},
	}
}

// printTops prints the lists, each of all nodes together, and how to see more.
func printTops(ctx context.Context, dir string, out io.Writer) error {
	for _, t := range tops() {
		files, err := filepath.Glob(profileFile(dir, "?", t.kind))
		if err != nil {
			return err
		}
		args := append([]string{"tool", "pprof", "-top", fmt.Sprint("-nodecount=", topFunctions)}, t.flags...)
		text, err := exec.CommandContext(ctx, "go", append(args, files...)...).Output()
		if err != nil {
			return fmt.Errorf("go tool pprof, %s: %w", t.kind, err)
		}
		fmt.Fprintf(out, "### %s\n\n```\n%s```\n\n", t.what, text)
	}
	for _, kind := range kinds() {
		fmt.Fprintln(out, "go tool pprof -http=:", profileFile(dir, "?", kind))
	}
	fmt.Fprintf(out, "all of this: %s\n", filepath.Join(dir, "report.txt"))
	return nil
}

// profileFile is where a node's profile of a kind is kept.
func profileFile(dir, node, kind string) string {
	return filepath.Join(dir, "node"+node+"."+kind+".pprof")
}

// subtract writes the difference of two profiles of a node, and removes them.
func subtract(before, after, to string) error {
	base, err := readProfile(before)
	if err != nil {
		return err
	}
	total, err := readProfile(after)
	if err != nil {
		return err
	}
	base.Scale(-1)
	difference, err := pprof.Merge([]*pprof.Profile{total, base})
	if err != nil {
		return err
	}
	return errors.Join(writeProfile(to, difference), os.Remove(before), os.Remove(after))
}

func readProfile(path string) (*pprof.Profile, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p, err := pprof.ParseData(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

func writeProfile(path string, p *pprof.Profile) error {
	var b bytes.Buffer
	if err := p.Write(&b); err != nil {
		return err
	}
	return os.WriteFile(path, b.Bytes(), 0o644)
}
