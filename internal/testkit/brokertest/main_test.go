package brokertest

import (
	"os"
	"testing"
)

// The tests without t.Parallel measure the process's memory or a rate, or need adjacent ports.
func TestMain(m *testing.M) { os.Exit(Main(m)) }
