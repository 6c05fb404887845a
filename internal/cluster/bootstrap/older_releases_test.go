package bootstrap

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
)

// The refusals are those of release 0.7, and of a later release that has raised the version.
func TestOnlyAnUnmigratedClusterIsToldToUpgrade(t *testing.T) {
	for inForce, want := range map[string]string{
		"29 (4.2-IV1)": "with metadata.version 29 (4.2-IV1), and this release needs 34 (4.5-IV0): run chronik cluster upgrade",
		"33 (4.4-IV2)": "with metadata.version 33 (4.4-IV2), and this release needs 34 (4.5-IV0): run chronik cluster upgrade",
		"35 (4.5-IV1)": "start a build there that knows it",
	} {
		err := explainUnmigrated(wire.Errorf(kerr.UnsupportedVersion,
			"node 1 knows metadata.version 34 (4.5-IV0), and %s is in force: start a build there that knows it", inForce))
		if !strings.Contains(err.Error(), want) {
			t.Errorf("at %s: %v", inForce, err)
		}
	}
}
