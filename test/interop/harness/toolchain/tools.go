package toolchain

import (
	"context"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// Tools holds the locations of the installed programs. A field is empty unless a selected suite has installed it.
type Tools struct {
	*install.Place

	Kafka       *kafka.Tools            // the newest release of Apache Kafka
	OlderKafka  map[string]*kafka.Tools // by release
	ZooKeeper   map[string]*kafka.Tools // brokers with ZooKeeper, by Kafka's release
	MirrorMaker *kafka.Tools
	Streams     *kafka.Tools
	Avro        *kafka.Tools
	Python      string // the virtual environment's interpreter
	NodeModules string // the directory with KafkaJS
	Kcat        string
	Kerberos    string // the directory with the files of MIT Kerberos' packages
	HAProxy     string // the directory with the files of HAProxy's packages
	Prometheus  string // the directory with prometheus and promtool
	Stores      StorePrograms
	Schemas     SchemaPrograms
	Apps        Applications
	Built       ClientPrograms
}

// Checkout returns the root of the repository.
func (t *Tools) Checkout() string { return filepath.Dir(filepath.Dir(t.Sources)) }

// BuildGo builds the Go program in test/clients/dir/golang, and returns its path.
func (t *Tools) BuildGo(ctx context.Context, dir string) (string, error) {
	program := filepath.Join(t.Cache, dir)
	build := []string{"go", "build", "-o", program, "./test/clients/" + dir + "/golang"}
	if err := command.Succeed(ctx, command.Line{Dir: t.Checkout(), Limit: command.InstallMax, Args: build}); err != nil {
		return "", err
	}
	return program, nil
}

// ClientPrograms holds the paths of the compiled client programs.
type ClientPrograms struct {
	Transactor, Streams, Connector, Toolbox, Members, Mover, Telemetry, Runner string // directories of Java's classes
	TransactorGolang, SecuredGolang, MembersGolang, MoverGolang, RunnerGolang  string
}

// StorePrograms are the paths of the object stores' servers.
type StorePrograms struct{ MinIO, Garage, Azurite string }

// Applications holds what Debezium, Spark and Faust need to run.
type Applications struct {
	Debezium   string // a plugin.path of Kafka Connect
	PostgreSQL string // the directory of its programs
	Spark      *kafka.Tools
	SparkJobs  string // the directory of the compiled test/clients/spark
	Faust      string // the interpreter of its virtual environment
}

// SchemaPrograms holds what the Schema Registry clients in test/clients/schemas need to run.
type SchemaPrograms struct {
	Python, NodeModules, Classes string
	Java                         *kafka.Tools
	// Generated is the directory with protoc's output: Python's modules, and the descriptors in shop.pb.
	Generated string
}
