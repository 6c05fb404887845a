package languages

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/packaging/check"
)

// runner is a test runner, with the shell commands that start it in a project.
type runner struct {
	name, project string
	example       string
	scenario      string // runs the tests of testdata that $SCENARIO names
}

const (
	maven = `mvn --offline test -DargLine="-Djava.io.tmpdir=$TMPDIR $JVM_FLAGS" `
	// Twenty threads, for the tests that ask to run concurrently.
	junitThreads = `-Djunit.jupiter.execution.parallel.{enabled=true,config.strategy=fixed,config.fixed.parallelism=20} `
)

func runners() []runner {
	return []runner{
		{"pytest", "python", "pytest test_orders.py", "pytest test_$SCENARIO.py"},
		{"xdist", "python", "pytest -n 2 test_orders.py", "pytest -n 2 --max-worker-restart 0 test_$SCENARIO.py"},
		{"vitest", "node", "vitest run ./vitest.test.ts --exclude 'in-*'", "vitest run in-vitest"},
		{"jest", "node", "jest /jest.test", "jest in-jest"},
		{"node", "node", "node --test node.test.ts", "node --test in-node.test.cjs"},
		{"junit", "java", maven + "-Dtest=OrdersTest", maven + junitThreads + `-Dtest="${SCENARIO^}*"`},
	}
}

// each runs a test for each runner, and in the long form also with the oldest versions.
func each(t *testing.T, test func(*testing.T, runner)) {
	check.Begin(t)
	for _, r := range runners() {
		t.Run(r.name, func(t *testing.T) {
			if r.name == "xdist" {
				check.Long(t)
			}
			t.Parallel()
			test(t, r)
		})
	}
	t.Run("oldest", func(t *testing.T) {
		check.Long(t)
		for _, r := range runners() {
			r.project += "-oldest"
			t.Run(r.name, func(t *testing.T) { test(t, r) })
		}
	})
}

// in returns the command line that runs a script in a project, with more variables.
func in(project, script string, variables ...string) []string {
	dir := filepath.Join(os.Getenv("CHECK_PROJECTS"), project)
	path := "PATH=" + dir + "/.venv/bin:" + dir + "/node_modules/.bin:" + os.Getenv("PATH")
	return append(append([]string{"env", "-C", dir, path, "NO_COLOR=1"}, variables...), "bash", "-c", script)
}

func TestExamples(t *testing.T) {
	each(t, func(t *testing.T, r runner) {
		if r.name == "node" && r.project == "node-oldest" {
			t.Skip("Node 22 lacks the example's `await using`")
		}
		check.Run(t, in(r.project, r.example)...)
	})
}

func TestSpringBootExample(t *testing.T) {
	check.Begin(t)
	check.Long(t)
	check.Contains(t, check.Run(t, in("spring", maven+"-Dtest=ShopTest")...), "Tests run: 1, Failures: 0")
}

func TestProgramsAreOnThePath(t *testing.T) {
	check.Begin(t)
	for project, bin := range map[string]string{"python": ".venv/bin/", "node": "node_modules/.bin/"} {
		for _, program := range []string{"chronik", "chronik-server"} {
			check.Contains(t, check.Run(t, in(project, bin+program+" --version")...), program)
		}
	}
}

// The test that passes kills node 1, and those that fail kill nodes 2 and 3.
func TestFailuresShowWhatTheNodesSay(t *testing.T) {
	each(t, func(t *testing.T, r runner) {
		out, err := check.Try(in(r.project, r.scenario, "SCENARIO=failing")...)
		if err == nil || strings.Contains(out, "nodes=[1]") {
			t.Fatalf("want a failure, without the warnings of the test that passed: %v\n%s", err, out)
		}
		for _, want := range []string{`num.partitions: "many" is not a whole number`, "on purpose", "chronik's warnings", "nodes=[2]", "nodes=[3]"} {
			check.Contains(t, out, want)
		}
		if strings.HasPrefix(r.project, "python") {
			check.Contains(t, out, "does not set up chronik_session")
		}
	})
}

// A test times out while it waits for a leader. That wait would take a minute, after which the runner is killed.
func TestATimeoutEndsAWait(t *testing.T) {
	check.Long(t)
	each(t, func(t *testing.T, r runner) {
		out, _ := check.Try(in(r.project, "timeout --signal KILL 60 env "+r.scenario, "SCENARIO=waiting")...)
		check.Contains(t, out, "The test heals the network")
		check.Contains(t, out, "the next test has node 1")
	})
}

func TestOperationsAndTwentyClustersAtOnce(t *testing.T) {
	check.Long(t)
	each(t, func(t *testing.T, r runner) {
		tmp := t.TempDir()
		check.Run(t, in(r.project, r.scenario, "SCENARIO=passing", "TMPDIR="+tmp)...)
		awaitNothingLeft(t, tmp)
	})
}

func TestAKilledRunnerLeavesNothing(t *testing.T) {
	check.Long(t)
	each(t, func(t *testing.T, r runner) {
		tmp := t.TempDir()
		pid := awaitPid(t, hang(t, r, tmp))
		if len(servers(tmp)) == 0 || len(leftovers(tmp)) == 0 {
			t.Fatalf("want a server with files, and found %v and %v", servers(tmp), leftovers(tmp))
		}
		check.Must(t, syscall.Kill(pid, syscall.SIGKILL))
		awaitNothingLeft(t, tmp)
	})
}

func TestJVMsThatAreKilledWhileTheyUnpackLeaveNothing(t *testing.T) {
	check.Begin(t)
	check.Long(t)
	tmp, junit := t.TempDir(), runner{project: "java", scenario: maven + "-Dtest=Hanging"}
	survivor := awaitPid(t, hang(t, junit, tmp))
	pid := awaitPid(t, hang(t, junit, tmp)+".early")
	await(t, "the program's copy", func() bool {
		copies, _ := filepath.Glob(tmp + "/chroniktest-*/chronik-server")
		return len(copies) > 0
	})
	check.Must(t, syscall.Kill(pid, syscall.SIGKILL))
	await(t, "the other JVM's server alone", func() bool { return len(servers(tmp)) == 1 })
	check.Must(t, syscall.Kill(survivor, syscall.SIGKILL))
	awaitNothingLeft(t, tmp)
}

func TestAPackageForAnotherPlatformSaysSo(t *testing.T) {
	check.Begin(t)
	check.Long(t)
	f := func(project, script, want string) {
		t.Helper()
		out, _ := check.Try(in(project, script, "JVM_FLAGS=-Dos.arch=riscv64", "TMPDIR="+t.TempDir())...)
		check.Contains(t, out, want)
	}
	f("python", `python3=$(PATH=${PATH#*:} command -v python3); $python3 -m pip install --target $TMPDIR --platform win_amd64 --no-deps $CHECK_DIST/*linux*$(uname -m).whl`,
		"not a supported wheel on this platform")
	f("node", `node -e 'Object.defineProperty(process, "arch", {value: "riscv64"}); require("chroniktest").startCluster()'`,
		"install the one for linux-riscv64")
	f("java", maven+"-Dtest=OrdersTest", "install the one for linux-riscv64")
}

// hang starts a test that never ends, and returns the file to which it writes its process id once its cluster runs.
func hang(t *testing.T, r runner, tmp string) string {
	file := filepath.Join(t.TempDir(), "pid")
	args := in(r.project, r.scenario, "SCENARIO=hanging", "TMPDIR="+tmp, "PID_FILE="+file)
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	check.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // It fails, since it is killed.
	return file
}

func awaitPid(t *testing.T, file string) (pid int) {
	await(t, file, func() bool {
		text, _ := os.ReadFile(file)
		line, complete := strings.CutSuffix(string(text), "\n")
		pid, _ = strconv.Atoi(line)
		return complete && pid > 0
	})
	return pid
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for ticks, ctx := time.Tick(10*time.Millisecond), check.WaitContext(t); !done(); {
		select {
		case <-ticks:
		case <-ctx.Done():
			t.Fatal("timed out waiting for", what)
		}
	}
}

func awaitNothingLeft(t *testing.T, tmp string) {
	t.Helper()
	await(t, "the servers to end", func() bool { return len(servers(tmp)) == 0 })
	if left := leftovers(tmp); len(left) > 0 {
		t.Fatalf("left behind: %v", left)
	}
}

// servers lists the servers, and the shells that remove a jar's program, that were started with this TMPDIR.
func servers(tmp string) (all []string) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, p := range processes {
		command, _ := os.ReadFile(p + "/cmdline")
		environ, _ := os.ReadFile(p + "/environ")
		if strings.Contains(string(command), "chronik-server\x00") && strings.Contains(string(environ), "TMPDIR="+tmp+"\x00") {
			all = append(all, p)
		}
	}
	return all
}

// leftovers lists chronik's files in a temporary directory. The runners keep their caches there too.
func leftovers(tmp string) []string {
	found, _ := fs.Glob(os.DirFS(tmp), "chronik*")
	return found
}
