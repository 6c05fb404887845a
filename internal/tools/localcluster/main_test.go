package localcluster

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/cluster/membership"
)

// The test binary also acts as the nodes of the tests' clusters. FAKE_NODE selects their behaviour.
func TestMain(m *testing.M) {
	switch behaviour := os.Getenv("FAKE_NODE"); behaviour {
	case "":
		os.Exit(m.Run())
	case "parent":
		parent()
	default:
		fakeNode(behaviour, os.Args[1:])
	}
}

// fakeNode prints its arguments, holds a file lock while it lives, and stops on SIGINT.
func fakeNode(behaviour string, arguments []string) {
	directory := arguments[slices.Index(arguments, "--data-dir")+1]
	if err := os.MkdirAll(directory, 0o755); err != nil {
		panic(err)
	}
	lock, err := os.Create(filepath.Join(directory, "lock"))
	if err != nil {
		panic(err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		panic(err)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	fmt.Fprintln(os.Stdout, "arguments", arguments)
	fmt.Fprintln(os.Stderr, "2026-01-01 10:00:00.000 INF elected")
	switch behaviour {
	case "refuse":
		fmt.Fprint(os.Stderr, "chronik-server: no,\nthank you")
		os.Exit(1)
	case "panic":
		fmt.Fprintln(os.Stderr, "panic: nil map")
		os.Exit(2)
	}
	fmt.Fprintf(os.Stderr, `{"msg":"chronik is ready","console":"http://%s/"}`+"\n", filepath.Base(directory))
	<-signals
	fmt.Fprintln(os.Stdout, "stopped")
	switch behaviour {
	case "crash":
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "removed":
		fmt.Fprintln(os.Stderr, "chronik-server: broker:", membership.ErrRemoved)
		os.Exit(1)
	}
	os.Exit(0)
}
