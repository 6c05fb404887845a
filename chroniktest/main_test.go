package chroniktest_test

import (
	"flag"
	"testing"
)

// The tests mostly wait for timeouts and elections, so all run at once unless -parallel says otherwise.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "12"); err != nil {
		panic(err)
	}
	m.Run()
}
