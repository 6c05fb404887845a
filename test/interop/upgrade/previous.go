package upgrade

import (
	"context"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// The newest release in the changelog, and its commit.
const previousRelease, previousCommit = "0.7.0", "dd84e8d1f351584bfcd7b733f2687960cd753f7b"

// previousDir returns the directory of the previous release's programs.
func previousDir(t *toolchain.Tools) string {
	return filepath.Join(t.Cache, "chronik-"+previousCommit[:12])
}

// hasHistory reports whether the sources are a git clone.
func hasHistory(t *toolchain.Tools) bool { return install.Exists(filepath.Join(t.Checkout(), ".git")) }

// Install builds the previous release from the git history, if there is one.
func Install(ctx context.Context, t *toolchain.Tools) error {
	if err := groups.Install(ctx, t); err != nil || !hasHistory(t) || install.Exists(previousDir(t)) {
		return err
	}
	return toolchain.BuildCommit(ctx, t.Checkout(), previousCommit, previousDir(t))
}
