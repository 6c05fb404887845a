package mistakes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// Build compiles programs and tests that contain all mistakes, each once. It is safe for concurrent use.
type Build struct {
	root    string // the module root
	dir     string // holds the changed sources and the programs
	overlay string

	building sync.Mutex       // one build at a time, so that no package is compiled twice
	built    map[string]error // by the program's path
	sound    sync.Map         // see runSound
}

// NewBuild writes the changed sources below dir. It has to run within the module.
func NewBuild(ctx context.Context, dir string) (*Build, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/chronik/chronik").Output()
	root := strings.TrimSpace(string(out))
	if err != nil || root == "" {
		return nil, errors.New("mistakes are planted in chronik's sources: run it there, with Go installed")
	}
	b := &Build{root: root, dir: dir, overlay: filepath.Join(dir, "overlay.json"), built: map[string]error{}}
	files, err := plant(root, Table())
	if err != nil {
		return nil, err
	}
	replace := map[string]string{}
	for name, text := range files {
		to := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		replace[filepath.Join(root, filepath.FromSlash(name))] = to
		if err := os.WriteFile(to, text, 0o600); err != nil {
			return nil, err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	return b, os.WriteFile(b.overlay, text, 0o600)
}

// Command builds a main package, and returns the program's path.
func (b *Build) Command(ctx context.Context, dir string) (string, error) {
	return b.build(ctx, dir, "build")
}

// Tests builds the tests of a package. The program has to run in the package's directory.
func (b *Build) Tests(ctx context.Context, dir string) (string, error) {
	return b.build(ctx, dir, "test", "-c")
}

func (b *Build) build(ctx context.Context, dir string, how ...string) (string, error) {
	program := filepath.Join(b.dir, strings.ReplaceAll(dir, "/", "-")+".program")
	b.building.Lock()
	defer b.building.Unlock()
	if err, tried := b.built[program]; tried {
		return program, err
	}
	cmd := exec.CommandContext(ctx, "go", append(how, "-buildvcs=false", "-overlay", b.overlay, "-o", program, "./"+dir)...)
	cmd.Dir = b.root
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("build %s with its mistakes: %w\n%s", dir, err, out)
	}
	b.built[program] = err
	return program, err
}

// Environment returns the environment that activates a mistake in a process; "" activates none.
func Environment(mistake string) []string {
	return append(os.Environ(), Variable+"="+mistake)
}
