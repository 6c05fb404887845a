package nodetest_test

import (
	"testing"

	"github.com/chronik/chronik/internal/testkit/lazygc"
)

func TestMain(m *testing.M) { lazygc.Main(m) }
