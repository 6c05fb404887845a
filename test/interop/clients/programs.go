package clients

import (
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// RunJavaClient checks Kafka's Java producer, consumer and admin client.
func RunJavaClient(s *harness.Suite) {
	for _, class := range []string{"Records", "Groups", "Admins"} {
		s.Program(class, s.Tools.Kafka.Program(class, s.ClientArguments()...))
	}
}

// RunPython checks confluent-kafka, kafka-python and aiokafka.
func RunPython(s *harness.Suite) {
	for _, name := range []string{"confluent_client", "kafka_python_client", "aiokafka_client"} {
		program := []string{s.Tools.Python, "-u", filepath.Join(s.Tools.Sources, "python", name+".py")}
		s.Program(name, command.Line{Args: append(program, s.ClientArguments()...)})
	}
}

// RunKafkaJS checks KafkaJS.
func RunKafkaJS(s *harness.Suite) {
	s.Program("kafkajs", command.Line{Env: []string{"NODE_PATH=" + s.Tools.NodeModules, "KAFKAJS_NO_PARTITIONER_WARNING=1"},
		Args: append([]string{"node", filepath.Join(s.Tools.Sources, "kafkajs", "client.js")}, s.ClientArguments()...)})
}
