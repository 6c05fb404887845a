package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/testkit/require"
)

// waitMax bounds what scripts wait for. Only a failure takes that long.
const waitMax = 40 * time.Second

func TestMain(m *testing.M) {
	programs := map[string]func(){"chronik": func() {
		if os.Getenv("CHRONIK_BROKERS") == "" { // a script can empty a variable, but not unset it
			_ = os.Unsetenv("CHRONIK_BROKERS") // it fails only for an invalid name
		}
		main()
	}}
	for _, script := range []string{
		"cub", "kafka-acls", "kafka-broker-api-versions", "kafka-cluster.sh", "kafka-configs", "kafka-console-consumer", "kafka-console-producer",
		"kafka-consumer-groups", "kafka-get-offsets", "kafka-log-dirs", "kafka-metadata-quorum", "kafka-topics", "kafka-topics.sh",
		"kafka-producer-perf-test", "kafka-run-class", "rpk",
	} {
		programs[script] = main
	}
	testscript.Main(suite{m}, programs)
}

// scriptsAtOnce is the default of -parallel. Scripts mostly wait, so two cores keep several going. Each runs up to five
// nodes, so one for each core of a large machine would need too much memory.
const scriptsAtOnce = "6"

// suite prepares the process that runs the tests, as opposed to those in which this program is chronik.
type suite struct{ *testing.M }

func (s suite) Run() int {
	skipSyncs()
	_ = flag.Set("test.parallel", scriptsAtOnce) // the command line is parsed later, and overrides it
	return s.M.Run()
}

// TestScripts runs testdata/script in parallel: what a user types and sees, against real nodes.
// Each script has a home directory of its own. The functions in Cmds say what they add.
func TestScripts(t *testing.T) {
	server, err := buildServer()
	require.NoError(t, err)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", env.Getenv("PATH")+string(filepath.ListSeparator)+filepath.Dir(server))
			env.Setenv("HOME", filepath.Join(env.WorkDir, "home"))
			env.Setenv("GORACE", "atexit_sleep_ms=0")
			// A script without a cluster must not reach the developer's at the default address.
			env.Setenv("CHRONIK_BROKERS", "127.0.0.1:0")
			env.Values[testKey{}] = env.T()
			env.Values[clusterKey{}] = &testCluster{server: server, nodes: map[int]*testNode{}}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"chronik-server": func(ts *testscript.TestScript, fails bool, args []string) {
				if err := ts.Exec(server, args...); (err != nil) != fails {
					ts.Fatalf("unexpected result: %v", err)
				}
			},
			"application": scriptCommand(1, scriptApplication),
			"cluster":     scriptCommand(1, scriptCluster),
			"node":        scriptCommand(2, scriptNode),
			"eventually":  scriptCommand(2, scriptEventually),
			"exits":       scriptCommand(2, scriptExits),
			"pinned":      scriptCommand(2, scriptPinned),
			"remedy":      scriptRemedy,
			"damage":      scriptCommand(2, scriptDamage),
			"standalone":  scriptCommand(1, scriptStandalone),
			"kafkadir":    scriptCommand(1, scriptKafkaDir),
			"release":     scriptCommand(1, scriptRelease),
			"secured":     scriptCommand(1, scriptSecured),
			"slow":        scriptCommand(0, scriptSlow),
			"suggested":   scriptCommand(1, scriptSuggested),
			"transact":    scriptCommand(1, scriptTransact),
		},
	})
}

// buildServer returns the path of chronik-server. It is built once, beside testscript's chronik, and is removed with that.
var buildServer = sync.OnceValues(func() (string, error) {
	chronik, err := exec.LookPath("chronik")
	if err != nil {
		return "", err
	}
	path := filepath.Join(filepath.Dir(chronik), "chronik-server")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "../chronik-server").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build chronik-server: %w\n%s", err, out)
	}
	return path, nil
})

func scriptCommand(argsMin int, run func(*testscript.TestScript, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if negated || len(args) < argsMin {
			ts.Fatalf("this command takes %d arguments or more, and no !", argsMin)
		}
		run(ts, args)
	}
}

func scriptNumber(ts *testscript.TestScript, text string) int {
	n, err := strconv.Atoi(text)
	ts.Check(err)
	return n
}

// await repeats try until it succeeds. The pauses grow long, because an attempt may run a program.
func await(ts *testscript.TestScript, try func() error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitMax)
	defer cancel()
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: 400 * time.Millisecond}
	if err := backoff.Do(ctx, func(error) bool { return true }, try); err != nil {
		ts.Fatalf("after %s: %v", waitMax, err)
	}
}

// scriptEventually is "eventually REGEXP PROGRAM ARG...". It repeats the program until its standard
// output matches, whatever its exit code.
func scriptEventually(ts *testscript.TestScript, args []string) {
	want, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	await(ts, func() error {
		if err := ts.Exec(args[1], args[2:]...); !want.MatchString(ts.ReadFile("stdout")) {
			return errors.Join(fmt.Errorf("no match for %#q", args[0]), err)
		}
		return nil
	})
}

// scriptSlow is "slow". It skips the script, as require.Slow does a test.
func scriptSlow(ts *testscript.TestScript, _ []string) {
	require.Slow(ts.Value(testKey{}).(testing.TB))
}

// scriptExits is "exits CODE PROGRAM ARG...".
func scriptExits(ts *testscript.TestScript, args []string) {
	code, err := 0, ts.Exec(args[1], args[2:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code, err = exit.ExitCode(), nil
	}
	ts.Check(err)
	if code != scriptNumber(ts, args[0]) {
		ts.Fatalf("the exit code is %d", code)
	}
}
