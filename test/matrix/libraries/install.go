package libraries

import (
	"context"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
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

// java compiles the program against the release in test/clients/kafka/pom.xml.
func java(ctx context.Context, t *toolchain.Tools, l Library) (Program, error) {
	if err := toolchain.InstallKafka(ctx, t); err != nil {
		return Program{}, err
	}
	return compileJava(ctx, t, l, t.Kafka)
}

// olderJava compiles the program against the library's release.
func olderJava(ctx context.Context, t *toolchain.Tools, l Library) (Program, error) {
	if err := toolchain.InstallOlderKafka(l.Version)(ctx, t); err != nil {
		return Program{}, err
	}
	return compileJava(ctx, t, l, t.OlderKafka[l.Version])
}

func compileJava(ctx context.Context, t *toolchain.Tools, l Library, jars *kafka.Tools) (Program, error) {
	sources := filepath.Join(t.Sources, "matrix", "java")
	classes, err := t.Installed("matrix/"+l.ID(), filepath.Join(sources, "Program.java"), func(dir string) error {
		_, err := jars.Compile(ctx, t.Place, sources, filepath.Join("matrix", filepath.Base(dir)))
		return err
	})
	return Program{Argv: append(jars.Java("128m", classes), "Program")}, err
}

// The directories of test/clients whose requirements.txt pins the Python libraries.
const (
	newestPython  = "python"
	olderPython   = "matrix/python/older"
	librdkafka212 = "matrix/python/librdkafka-2.12"
)

// python runs a script with the requirements in a directory of test/clients.
func python(requirements, script string) installer {
	return func(ctx context.Context, t *toolchain.Tools, _ Library) (Program, error) {
		interpreter, err := t.PythonFor(ctx, requirements)
		return Program{Argv: []string{interpreter, "-B", filepath.Join(t.Sources, "matrix", "python", script)}}, err
	}
}

func kafkaJS(ctx context.Context, t *toolchain.Tools, _ Library) (Program, error) {
	err := toolchain.InstallKafkaJS(ctx, t)
	return Program{
		Argv: []string{"node", filepath.Join(t.Sources, "matrix", "kafkajs", "program.cjs")},
		Env:  []string{"NODE_PATH=" + t.NodeModules, "KAFKAJS_NO_PARTITIONER_WARNING=1"},
	}, err
}
