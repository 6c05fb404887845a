package schemacopy_test

import (
	"os"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

func TestMain(m *testing.M) { os.Exit(brokertest.Main(m)) }
