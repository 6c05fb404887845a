package interop

import (
	"context"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// tools holds the locations of the installed programs. A field is empty unless a selected suite has installed it.
type tools struct {
	*install.Place

	kafka       *kafka.Tools            // the newest release of Apache Kafka
	olderKafka  map[string]*kafka.Tools // by release
	zooKeeper   map[string]*kafka.Tools // brokers with ZooKeeper, by Kafka's release
	mirrorMaker *kafka.Tools
	streams     *kafka.Tools
	avro        *kafka.Tools
	python      string // the virtual environment's interpreter
	nodeModules string // the directory with KafkaJS
	kcat        string
	kerberos    string // the directory with the files of MIT Kerberos' packages
	prometheus  string // the directory with prometheus and promtool
	stores      storePrograms
	schemas     schemaPrograms
	built       built

	// newestReleaseOnly limits the earlier releases of chronik that are built to the newest one.
	newestReleaseOnly bool
	// previous holds the chronik-server of each earlier release, the oldest first. It is nil outside a git checkout.
	previous []string
}

// checkout returns the root of the repository.
func (t *tools) checkout() string { return filepath.Dir(filepath.Dir(t.Sources)) }

// buildGo builds the Go program in test/clients/dir/golang, and returns its path.
func (t *tools) buildGo(ctx context.Context, dir string) (string, error) {
	program := filepath.Join(t.Cache, dir)
	build := []string{"go", "build", "-o", program, "./test/clients/" + dir + "/golang"}
	if err := command.Succeed(ctx, line{Dir: t.checkout(), Limit: command.InstallMax, Args: build}); err != nil {
		return "", err
	}
	return program, nil
}

// built holds the paths of the compiled client programs.
type built struct {
	transactor, streams, connector, toolbox, members, mover, telemetry, runner string // directories of Java's classes
	golang, securedGolang, membersGolang, moverGolang, runnerGolang            string
}

// storePrograms are the paths of the object stores' servers.
type storePrograms struct{ minio, garage, azurite string }

// schemaPrograms is what those programs need.
type schemaPrograms struct {
	python, nodeModules, classes string
	java                         *kafka.Tools
	// generated is the directory with protoc's output: Python's modules, and the descriptors in shop.pb.
	generated string
}
