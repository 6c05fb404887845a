package libraries

import (
	"context"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// golang builds a program with the release in test/go.mod.
func golang(dir string) installer { return buildGo(dir, nil) }

// olderGolang builds a program with the release in older.mod.
func olderGolang(dir string) installer {
	return buildGo(dir, []string{"GOWORK=off"}, "-modfile=clients/matrix/golang/older.mod", "-tags=older")
}

func buildGo(dir string, env []string, flags ...string) installer {
	return func(ctx context.Context, t *toolchain.Tools, l Library) (Program, error) {
		program := filepath.Join(t.Cache, "matrix", l.ID())
		// With the state of the checkout in it, the program would be linked again after every commit.
		build := append([]string{"go", "build", "-buildvcs=false", "-o", program}, flags...)
		return Program{Argv: []string{program}}, command.Succeed(ctx, command.Line{Args: append(build, "./clients/matrix/golang/"+dir),
			Dir: filepath.Join(t.Checkout(), "test"), Env: env, Limit: command.InstallMax})
	}
}
