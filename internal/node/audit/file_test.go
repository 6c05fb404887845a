package audit

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestTheFileMayBeRotated(t *testing.T) {
	s := FileSink{Path: filepath.Join(t.TempDir(), "audit.log")}
	f := func(before error, lines, want string) {
		t.Helper()
		if err := s.Write(t.Context(), bytes.Fields([]byte(lines))); err != nil || before != nil {
			t.Fatal(before, err)
		}
		if got, err := os.ReadFile(s.Path); string(got) != want {
			t.Fatalf("%q, %v", got, err)
		}
		if info, _ := os.Stat(s.Path); info.Mode() != 0o600 && runtime.GOOS != "windows" {
			t.Error(info.Mode())
		}
	}
	f(s.Check(), "a b", "a\nb\n")
	f(s.Check(), "c", "a\nb\nc\n")
	f(os.Rename(s.Path, s.Path+".1"), "d", "d\n")
	f(os.Truncate(s.Path, 0), "whole", "whole\n")
	f(os.Truncate(s.Path, 3), "next", "who\nnext\n")
}

func TestWhatIsNoFileIsRefused(t *testing.T) {
	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "no", "audit.log"), os.DevNull} {
		if err := (FileSink{Path: path}).Check(); err == nil || !strings.HasPrefix(err.Error(), "audit.log.file: ") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestAFullFileReplacesThePreviousOne(t *testing.T) {
	s := FileSink{Path: filepath.Join(t.TempDir(), "audit.log"), RotateBytes: 4}
	for line := range bytes.FieldsSeq([]byte("a b c d e")) {
		if err := s.Write(t.Context(), [][]byte{line}); err != nil {
			t.Fatal(err)
		}
	}
	for suffix, want := range map[string]string{"": "e\n", ".old": "c\nd\n"} {
		if got, err := os.ReadFile(s.Path + suffix); string(got) != want {
			t.Errorf("audit.log%s has %q: %v", suffix, got, err)
		}
	}
}
