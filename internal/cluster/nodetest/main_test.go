package nodetest_test

import (
	"runtime"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/lazygc"
)

func TestMain(m *testing.M) {
	defer runtime.KeepAlive(lazygc.Ballast())
	brokertest.Main(m)
}
