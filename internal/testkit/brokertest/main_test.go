package brokertest

import (
	"flag"
	"os"
	"testing"
)

// These tests mostly wait for timeouts and elections, so eight run at a time unless -parallel says otherwise. That many fit
// into 1024 open files. Those without t.Parallel measure the process's memory or a rate, or need adjacent ports.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	os.Exit(Main(m))
}
