package nodetest_test

import (
	"os"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// The tests without t.Parallel measure the process's memory or a rate, or need adjacent ports.
func TestMain(m *testing.M) { os.Exit(brokertest.Main(m)) }
