package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestOnlyACleanTagOfTheDeclaredVersionIsARelease(t *testing.T) {
	f := func(declared, tags string, modified bool, want string) {
		t.Helper()
		s := source{commit: "0123456789", time: time.Unix(0, 0).UTC(), tags: strings.Fields(tags), modified: modified}
		got, err := s.decideVersion(declared)
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		}
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	f("1.2.0", "v1.2.0-rc.1 v1.2.0", false, "1.2.0")
	f("1.2.0", "", false, "1.2.0-snapshot.19700101000000.g0123456")
	f("1.2.0-dev", "", true, "1.2.0-snapshot.19700101000000.g0123456.modified")
	f("1.2.0-dev", "v1.2.0", false, "the tag is v1.2.0, and internal/platform/release says 1.2.0-dev")
	f("1.2.0", "v1.2.0", true, "the checkout differs from the tag v1.2.0")
}

func TestATagTakesOnlyPinnedDebianPackages(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "bash-static_1_amd64.deb"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r := release{dir: ".."}
	if _, err := r.openDebian(dir); err != nil {
		t.Errorf("a snapshot: %v", err)
	}
	r.tags = []string{"v1.2.0"}
	if _, err := r.openDebian(dir); err == nil || !strings.Contains(err.Error(), "is not pinned") {
		t.Errorf("a tag: %v", err)
	}
}
