// Package libraries lists the client libraries of the client matrix, and installs their programs from test/clients/matrix.
// It has no state and no goroutines.
package libraries

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// Library is one release of a client library, and says which options its program supports.
type Library struct {
	Name, Version    string
	Racks            bool // rack=
	Transactions     bool // transactional=, transaction.timeout.ms= and isolation=
	Idempotence      bool // idempotent=
	ConsumerProtocol bool // protocol=consumer (KIP-848)
	Assigns          bool // assign=
	RenewsTimestamps bool // a retry after a broken connection has new timestamps

	install installer
}

// Program says how to start a library's program. The arguments are appended to Argv, and Env is added to the caller's
// environment.
type Program struct{ Argv, Env []string }

type installer func(context.Context, *toolchain.Tools, Library) (Program, error)

// All returns the libraries, each with its newest release first. That one is the release that the other suites use.
func All() []Library {
	const confluent, kafkaPython, aiokafka = "confluent_program.py", "kafka_python_program.py", "aiokafka_program.py"
	return []Library{
		{Name: "java", Version: "4.4.0", Racks: true, Transactions: true, Idempotence: true, ConsumerProtocol: true, install: java},
		{Name: "java", Version: toolchain.Kafka39, Racks: true, Transactions: true, Idempotence: true, install: olderJava},
		{Name: "librdkafka", Version: "2.17.0", Racks: true, Transactions: true, Idempotence: true, ConsumerProtocol: true,
			Assigns: true, install: python(newestPython, confluent)},
		{Name: "librdkafka", Version: "2.12.2", Racks: true, Transactions: true, Idempotence: true, ConsumerProtocol: true,
			Assigns: true, install: python(librdkafka212, confluent)},
		{Name: "librdkafka", Version: "2.6.1", Racks: true, Transactions: true, Idempotence: true,
			Assigns: true, install: python(olderPython, confluent)},
		{Name: "franz-go", Version: "1.22.6", Racks: true, Transactions: true, Idempotence: true, ConsumerProtocol: true,
			install: golang("franz")},
		{Name: "franz-go", Version: "1.18.0", Racks: true, Transactions: true, Idempotence: true, install: olderGolang("franz")},
		{Name: "sarama", Version: "1.63.0", Racks: true, Transactions: true, Idempotence: true, install: golang("sarama")},
		{Name: "sarama", Version: "1.45.2", Racks: true, Transactions: true, Idempotence: true, RenewsTimestamps: true,
			install: olderGolang("sarama")},
		{Name: "kafka-go", Version: "0.4.51", install: golang("kafkago")},
		{Name: "kafka-go", Version: "0.4.47", install: olderGolang("kafkago")},
		{Name: "kafkajs", Version: "2.2.4", Racks: true, Transactions: true, Idempotence: true, RenewsTimestamps: true, install: kafkaJS},
		{Name: "kafka-python", Version: "3.0.13", Racks: true, Transactions: true, Idempotence: true, install: python(newestPython, kafkaPython)},
		{Name: "kafka-python", Version: "2.0.6", install: python(olderPython, kafkaPython)},
		{Name: "aiokafka", Version: "0.15.0", Racks: true, Transactions: true, Idempotence: true, install: python(newestPython, aiokafka)},
		{Name: "aiokafka", Version: "0.12.0", Transactions: true, Idempotence: true, install: python(olderPython, aiokafka)},
	}
}

// ID returns a name such as "sarama-1.45.2", which is valid in the names of topics and groups.
func (l Library) ID() string { return l.Name + "-" + l.Version }

// IdempotentByDefault reports whether the library's producer is idempotent without the option.
func (l Library) IdempotentByDefault() bool {
	return l.Idempotence && slices.Contains([]string{"java", "franz-go", "kafka-python"}, l.Name)
}

// Install builds or installs the library's program below the tools' cache, which is cheap if that was done before. Like all
// installers, it must not run concurrently with another one on the same tools.
func (l Library) Install(ctx context.Context, tools *toolchain.Tools) (Program, error) {
	program, err := l.install(ctx, tools, l)
	if err != nil {
		return Program{}, fmt.Errorf("install %s: %w", l.ID(), err)
	}
	return program, nil
}
