package toolchain

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// BuildCommit builds the chronik-server and the chronik of a commit or tag into a new directory. root is a clone.
func BuildCommit(ctx context.Context, root, commit, to string) error {
	dir, err := os.MkdirTemp("", "chronik-commit-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	archive, part := filepath.Join(dir, "sources.tar"), to+".part"
	if err := command.Succeed(ctx, command.Line{Dir: root, Args: []string{"git", "archive", "-o", archive, commit}}); err != nil {
		return fmt.Errorf("if this clone lacks %s, run git fetch --tags --unshallow: %w", commit, err)
	}
	if err := command.Succeed(ctx, command.Line{Dir: dir, Args: []string{"tar", "-xf", archive}}); err != nil {
		return err
	}
	// The libraries have the flags of make build, and so come from the build cache. chronik's own packages have changed since
	// the commit, and compile much faster without optimizations.
	build := []string{"go", "build", "-trimpath", "-buildvcs=false", "-pgo=off", "-gcflags=github.com/chronik/chronik/...=-N -l -dwarf=false",
		"-ldflags=-s -w", "-o", part + "/", "./cmd/chronik-server", "./cmd/chronik"}
	if err := command.Succeed(ctx, command.Line{Dir: dir, Args: build, Env: []string{"CGO_ENABLED=0"}, Limit: command.InstallMax}); err != nil {
		return err
	}
	return os.Rename(part, to)
}
