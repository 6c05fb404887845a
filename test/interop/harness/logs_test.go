package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestErrorLinesAreFound(t *testing.T) {
	logPath := filepath.Join(t.TempDir(), "log")
	harmless := `{"level":"INFO","msg":"became leader","error":"none"}` + "\n" + `12:00:00.000 WRN a request of NO_ERROR` + "\n"
	errorLines := []string{`{"time":"x","level":"ERROR","msg":"disk"}`, "12:00:00.000 ERR disk", "panic: BUG", "time=x level=ERROR msg=disk"}
	write := func(text string) {
		require.NoError(t, os.WriteFile(logPath, []byte(text), 0o600))
	}
	write(harmless)
	if err := errorsInLog(logPath); err != nil {
		t.Errorf("harmless lines: got %v", err)
	}
	for _, line := range errorLines {
		write(harmless + line + "\n")
		if err := errorsInLog(logPath); err == nil || !strings.Contains(err.Error(), line) {
			t.Errorf("%s: got %v", line, err)
		}
	}
}
