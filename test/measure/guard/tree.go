package guard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// checkOut creates a git worktree of a commit. remove deletes it, even if ctx has ended.
func checkOut(ctx context.Context, commit, dir string) (tree string, remove func() error, err error) {
	if _, err := output(ctx, ".", "git", "worktree", "add", "--detach", dir, commit); err != nil {
		return "", nil, fmt.Errorf("-base %s: %w", commit, err)
	}
	return dir, func() error {
		_, err := output(context.WithoutCancel(ctx), ".", "git", "worktree", "remove", "--force", dir)
		return err
	}, nil
}

// binary is a package's test binary, and the directory to run it in.
type binary struct{ path, dir string }

// pair is a package's test binaries from the base and from the working directory.
type pair struct {
	name        string // import path
	base, after binary
}

// build compiles the tests of the packages that have benchmarks in both trees. It skips packages whose binaries are
// identical.
func build(ctx context.Context, o Options, base, dir string, out io.Writer) ([]pair, error) {
	ours, err := benchmarked(ctx, ".", o.Packages, o.bench)
	if err != nil {
		return nil, err
	}
	// All of the base's packages, because -packages may name a path that the base does not have.
	theirs, err := benchmarked(ctx, base, "work", o.bench)
	if err != nil {
		return nil, err
	}
	var pairs []pair
	same := 0
	for i, name := range slices.Sorted(maps.Keys(ours)) {
		old := basePackage(name, ours, theirs)
		if old == "" {
			fmt.Fprintf(out, "%s has no such benchmark in %s\n", name, o.Base)
			continue
		}
		p := pair{name: name}
		if p.base, err = compile(ctx, base, old, theirs[old], filepath.Join(dir, fmt.Sprint("base", i))); err != nil {
			return nil, err
		}
		if p.after, err = compile(ctx, ".", name, ours[name], filepath.Join(dir, fmt.Sprint("after", i))); err != nil {
			return nil, err
		}
		equal, err := equalFiles(p.base.path, p.after.path)
		if err != nil {
			return nil, err
		}
		if equal && !o.Same {
			same++
			continue
		}
		pairs = append(pairs, p)
	}
	fmt.Fprintf(out, "packages with benchmarks: %d to compare, %d that are the same program in %s\n\n", len(pairs), same, o.Base)
	return pairs, nil
}

// basePackage returns the import path that a package has in the base, or "" if it has none. If the base lacks the same path,
// the package has moved: it is paired with the base's only package of the same name that has no counterpart in ours.
func basePackage(name string, ours, theirs map[string]string) string {
	if theirs[name] != "" {
		return name
	}
	var moved []string
	for old := range theirs {
		if path.Base(old) == path.Base(name) && ours[old] == "" {
			moved = append(moved, old)
		}
	}
	if len(moved) != 1 {
		return ""
	}
	return moved[0]
}

// benchmarked maps the import path of each package that has a matching benchmark to its directory.
func benchmarked(ctx context.Context, tree, packages string, bench *regexp.Regexp) (map[string]string, error) {
	const format = `{{.ImportPath}}	{{.Dir}}	{{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	listed, err := output(ctx, tree, "go", "list", "-f", format, packages)
	if err != nil {
		return nil, fmt.Errorf("-packages %s: %w", packages, err)
	}
	found := map[string]string{}
	for line := range strings.Lines(string(listed)) {
		parts := strings.SplitN(strings.TrimSpace(line), "\t", 3)
		if len(parts) < 3 {
			continue
		}
		for file := range strings.FieldsSeq(parts[2]) {
			text, err := os.ReadFile(filepath.Join(parts[1], file))
			if err != nil {
				return nil, err
			}
			if declares(text, bench) {
				found[parts[0]] = parts[1]
			}
		}
	}
	return found, nil
}

// declares reports whether a file has a benchmark that the regexp may match. Only its part before the first slash applies to
// function names.
func declares(file []byte, bench *regexp.Regexp) bool {
	function := regexp.MustCompile(`(?m)^func (Benchmark\w*)\(`)
	first, _, _ := strings.Cut(bench.String(), "/")
	wanted, err := regexp.Compile(first)
	for _, match := range function.FindAllSubmatch(file, -1) {
		if err != nil || wanted.Match(match[1]) {
			return true
		}
	}
	return false
}

// compile builds a package's tests reproducibly, so that equal sources give equal binaries in any directory.
func compile(ctx context.Context, tree, name, dir, to string) (binary, error) {
	_, err := output(ctx, tree, "go", "test", "-c", "-trimpath", "-buildvcs=false", "-o", to, name)
	return binary{path: to, dir: dir}, err
}

func equalFiles(a, b string) (bool, error) {
	first, errA := os.ReadFile(a)
	second, errB := os.ReadFile(b)
	return bytes.Equal(first, second), errors.Join(errA, errB)
}

// output runs a program in a directory, and returns what it prints.
func output(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = dir
	if dir != "." {
		c.Env = append(c.Environ(), "GOWORK="+workspaceOf(dir))
	}
	out, err := c.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s %s: %w\n%s", name, args[0], err, failed.Stderr)
	}
	return out, err
}

// workspaceOf returns the value of GOWORK for a checkout: its own go.work, or "off". Otherwise the go command would use a
// go.work of a parent directory or of the environment, and build other sources than the checkout's.
func workspaceOf(tree string) string {
	own, err := filepath.Abs(filepath.Join(tree, "go.work"))
	if err == nil {
		_, err = os.Stat(own)
	}
	if err != nil {
		return "off"
	}
	return own
}
