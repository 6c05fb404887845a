package libraries

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// The matrix's table names these versions, so they must follow when a pin is raised.
func TestVersionsAreThePinnedOnes(t *testing.T) {
	golang := []string{"../go.mod", "matrix/golang/older.mod"}
	python := []string{newestPython + "/requirements.txt", olderPython + "/requirements.txt"}
	pins := map[string]struct {
		format string
		files  []string // below test/clients, one for each release
	}{
		"java":         {"<kafka.version>%s<", []string{"kafka/pom.xml"}},
		"librdkafka":   {"confluent-kafka==%s\n", []string{python[0], librdkafka212 + "/requirements.txt", python[1]}},
		"franz-go":     {"twmb/franz-go v%s\n", golang},
		"sarama":       {"IBM/sarama v%s\n", golang},
		"kafka-go":     {"segmentio/kafka-go v%s\n", golang},
		"kafkajs":      {`"kafkajs": "%s"`, []string{"kafkajs/package.json"}},
		"kafka-python": {"kafka-python==%s\n", python},
		"aiokafka":     {"aiokafka==%s\n", python},
	}
	releases := map[string]int{}
	for _, l := range All() {
		if l.Name == "java" && l.Version == toolchain.Kafka39 {
			continue // installed by its version
		}
		pin := pins[l.Name]
		if releases[l.Name] >= len(pin.files) {
			t.Fatalf("name the file that pins %s", l.ID())
		}
		file := filepath.Join("../../clients", pin.files[releases[l.Name]])
		releases[l.Name]++
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if !strings.Contains(string(text), fmt.Sprintf(pin.format, l.Version)) {
			t.Errorf("%s does not pin %s", file, l.ID())
		}
	}
}
