package toolchain

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// InstallNothing is the installer of suites that need no tools.
func InstallNothing(context.Context, *Tools) error { return nil }

// InstallKafka installs the newest release of Apache Kafka.
func InstallKafka(ctx context.Context, t *Tools) (err error) {
	if t.Kafka == nil {
		t.Kafka, err = kafka.Install(ctx, t.Place)
	}
	return err
}

// Releases whose clients and tools many still run: the last line before Kafka 4, and the one
// before the newest.
const (
	Kafka39 = "3.9.1"
	Kafka43 = "4.3.1"
)

// InstallOlderKafka returns the installer of an older release of Kafka.
func InstallOlderKafka(version string) func(context.Context, *Tools) error {
	return func(ctx context.Context, t *Tools) error {
		older, err := kafka.InstallVersion(ctx, t.Place, version)
		if t.OlderKafka == nil {
			t.OlderKafka = make(map[string]*kafka.Tools)
		}
		t.OlderKafka[version] = older
		return err
	}
}

// InstallJavaClient installs Kafka, and compiles the programs that check its Java client.
func InstallJavaClient(ctx context.Context, t *Tools) error {
	if err := InstallKafka(ctx, t); err != nil {
		return err
	}
	return t.Kafka.CompilePrograms(ctx, t.Place)
}

// InstallPython creates a virtual environment with the Python clients.
func InstallPython(ctx context.Context, t *Tools) (err error) {
	t.Python, err = t.Place.Python(ctx)
	return err
}

// InstallKafkaJS installs KafkaJS.
func InstallKafkaJS(ctx context.Context, t *Tools) (err error) {
	t.NodeModules, err = t.Npm(ctx, "kafkajs")
	return err
}

// InstallKcat installs kcat. It also installs the Python clients, because kcat cannot create a topic with a given number
// of partitions.
func InstallKcat(ctx context.Context, t *Tools) error {
	if err := InstallPython(ctx, t); err != nil {
		return err
	}
	for _, name := range []string{"kcat", "kafkacat"} {
		if path, err := exec.LookPath(name); err == nil {
			t.Kcat = path
			return nil
		}
	}
	if err := t.Apt(ctx, "kcat"); err != nil {
		return err
	}
	path, err := exec.LookPath("kcat")
	t.Kcat = path
	return err
}

// InstallKafkaAndKcat installs Kafka and kcat.
func InstallKafkaAndKcat(ctx context.Context, t *Tools) error {
	return errors.Join(InstallKafka(ctx, t), InstallKcat(ctx, t))
}

// InstallToolbox installs Kafka, and compiles the program that runs several of its tools in one JVM.
func InstallToolbox(ctx context.Context, t *Tools) error {
	err := InstallKafka(ctx, t)
	if err == nil && t.Built.Toolbox == "" {
		t.Built.Toolbox, err = t.Kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "secured", "java"), "secured-classes")
	}
	return err
}

// InstallTelemetry compiles the Java client that pushes metrics, and the plugin with which Kafka receives them.
func InstallTelemetry(ctx context.Context, t *Tools) error {
	err := InstallKafka(ctx, t)
	if err == nil && t.Built.Telemetry == "" {
		t.Built.Telemetry, err = t.Kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "telemetry"), "telemetry-classes")
	}
	return err
}

// InstallStreams installs Kafka, kcat and Kafka Streams, and compiles the applications in test/clients/streams.
func InstallStreams(ctx context.Context, t *Tools) (err error) {
	if err := InstallKafkaAndKcat(ctx, t); err != nil {
		return err
	}
	if t.Streams, err = kafka.InstallStreams(ctx, t.Place); err != nil {
		return err
	}
	t.Built.Streams, err = t.Streams.Compile(ctx, t.Place, filepath.Join(t.Sources, "streams"), "streams-classes")
	return err
}

// InstallMovers builds the clients in test/clients/movers, which are moved from one cluster to another while they run.
func InstallMovers(ctx context.Context, t *Tools) (err error) {
	if t.Built.MoverGolang != "" {
		return nil
	}
	if err := errors.Join(InstallKafka(ctx, t), InstallPython(ctx, t)); err != nil {
		return err
	}
	if t.Built.Mover, err = t.Kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "movers", "java"), "mover-classes"); err != nil {
		return err
	}
	t.Built.MoverGolang, err = t.BuildGo(ctx, "movers")
	return err
}
