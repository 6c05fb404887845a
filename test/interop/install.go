package interop

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

func installNothing(context.Context, *tools) error { return nil }

func installKafka(ctx context.Context, t *tools) (err error) {
	if t.kafka == nil {
		t.kafka, err = kafka.Install(ctx, t.Place)
	}
	return err
}

// Releases whose clients and tools many still run: the last line before Kafka 4, and the one
// before the newest.
const (
	kafka39 = "3.9.1"
	kafka43 = "4.3.1"
)

// installOlderKafka installs a release beside the newest.
func installOlderKafka(version string) func(context.Context, *tools) error {
	return func(ctx context.Context, t *tools) error {
		older, err := kafka.InstallVersion(ctx, t.Place, version)
		if t.olderKafka == nil {
			t.olderKafka = make(map[string]*kafka.Tools)
		}
		t.olderKafka[version] = older
		return err
	}
}

func installJavaClient(ctx context.Context, t *tools) error {
	if err := installKafka(ctx, t); err != nil {
		return err
	}
	return t.kafka.CompilePrograms(ctx, t.Place)
}

func installPython(ctx context.Context, t *tools) (err error) {
	t.python, err = t.Place.Python(ctx)
	return err
}

func installKafkaJS(ctx context.Context, t *tools) (err error) {
	t.nodeModules, err = t.Npm(ctx, "kafkajs")
	return err
}

// installKcat installs Python's client too, which creates the topics that want more than the
// default number of partitions.
func installKcat(ctx context.Context, t *tools) error {
	if err := installPython(ctx, t); err != nil {
		return err
	}
	for _, name := range []string{"kcat", "kafkacat"} {
		if path, err := exec.LookPath(name); err == nil {
			t.kcat = path
			return nil
		}
	}
	if err := t.Apt(ctx, "kcat"); err != nil {
		return err
	}
	path, err := exec.LookPath("kcat")
	t.kcat = path
	return err
}

func installKafkaAndKcat(ctx context.Context, t *tools) error {
	return errors.Join(installKafka(ctx, t), installKcat(ctx, t))
}

func installToolbox(ctx context.Context, t *tools) error {
	err := installKafka(ctx, t)
	if err == nil && t.built.toolbox == "" {
		t.built.toolbox, err = t.kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "secured", "java"), "secured-classes")
	}
	return err
}

// installTelemetry compiles the Java client that pushes metrics, and the plugin with which Kafka receives them.
func installTelemetry(ctx context.Context, t *tools) error {
	err := installKafka(ctx, t)
	if err == nil && t.built.telemetry == "" {
		t.built.telemetry, err = t.kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "telemetry"), "telemetry-classes")
	}
	return err
}

func installStreams(ctx context.Context, t *tools) (err error) {
	if err := installKafkaAndKcat(ctx, t); err != nil {
		return err
	}
	if t.streams, err = kafka.InstallStreams(ctx, t.Place); err != nil {
		return err
	}
	t.built.streams, err = t.streams.Compile(ctx, t.Place, filepath.Join(t.Sources, "streams"), "streams-classes")
	return err
}

func installMovers(ctx context.Context, t *tools) (err error) {
	if t.built.moverGolang != "" {
		return nil
	}
	if err := errors.Join(installKafka(ctx, t), installPython(ctx, t)); err != nil {
		return err
	}
	if t.built.mover, err = t.kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "movers", "java"), "mover-classes"); err != nil {
		return err
	}
	t.built.moverGolang, err = t.buildGo(ctx, "movers")
	return err
}
