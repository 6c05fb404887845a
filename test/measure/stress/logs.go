package stress

import (
	"encoding/json"
	"os"
	"strings"
)

// errorsLogged returns the error lines of a log.
func errorsLogged(path string) ([]string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var found []string
	for line := range strings.Lines(string(data)) {
		if line = strings.TrimSpace(line); isErrorLine(line) {
			found = append(found, line)
		}
	}
	return found, nil
}

// isErrorLine reports whether a log line is an error: chronik's JSON at level ERROR, a Kafka line that begins with ERROR or
// FATAL, or the start of a Go crash.
func isErrorLine(line string) bool {
	var entry struct{ Level string }
	if json.Unmarshal([]byte(line), &entry) == nil {
		return entry.Level == "ERROR"
	}
	for _, begin := range []string{"ERROR ", "FATAL ", "panic:", "fatal error:", "runtime:", "SIG"} {
		if strings.HasPrefix(line, begin) {
			return true
		}
	}
	return false
}
