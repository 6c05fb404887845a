package podman

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chronik/chronik/packaging/check"
)

// image is the name under which the image is loaded, as in the manual.
const image = "chronik:0.8.0"

// begin gives a test a podman of its own that has the image, and serves Docker's API.
func begin(t *testing.T) {
	check.Begin(t)
	dir, err := os.MkdirTemp("", "") //nolint:usetesting // the box removes it, with its mounts
	check.Must(t, err)
	state := "/run/" + filepath.Base(dir)
	// podman's default limits are more than a root without CAP_SYS_RESOURCE may set.
	var files syscall.Rlimit
	check.Must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files))
	t.Setenv("CONTAINERS_CONF", write(t, dir+"/containers.conf", fmt.Sprintf(`[containers]
		default_ulimits = ["nofile=%d:%[1]d", "nproc=4096:4096"]
		[engine]
		cgroup_manager = "cgroupfs"
		events_logger = "file"`, files.Max)))
	t.Setenv("CONTAINERS_STORAGE_CONF", write(t, dir+"/storage.conf", fmt.Sprintf(`[storage]
		driver = "overlay"
		graphroot = "%s/root"
		runroot = %q`, dir, state)))
	t.Setenv("HOME", dir)
	t.Setenv("DOCKER_HOST", "unix://"+state+".sock")
	t.Setenv("OTEL_SDK_DISABLED", "true")

	loaded := strings.Fields(podman(t, "load", "-qi", check.Released(t, check.ForHost+".image.tar")))
	podman(t, "tag", loaded[len(loaded)-1], "docker.io/library/"+image)
	service := exec.CommandContext(t.Context(), "podman", "system", "service", "--time=0", os.Getenv("DOCKER_HOST"))
	check.Must(t, service.Start())
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := check.Try("sh", "-c", "podman ps -a; for c in $(podman ps -aq); do podman logs --tail 30 $c; done")
			t.Log(logs)
		}
		podman(t, "rm", "--all", "--force", "--time=0")
		service.Wait()
	})
	check.Await(t, "", "test", "-S", state+".sock")
}

func podman(t *testing.T, args ...string) string {
	t.Helper()
	return check.Run(t, append([]string{"podman"}, args...)...)
}

// write creates a file that every user can read, and returns its path.
func write(t *testing.T, path, text string) string {
	t.Helper()
	check.Must(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// start replaces the container `node` with one that has these flags, and waits until it is healthy.
func start(t *testing.T, flags ...string) {
	t.Helper()
	run := []string{"run", "--detach", "--replace", "--pull=never", "--name=node", "--publish=127.0.0.1:9092:9092"}
	podman(t, slices.Concat(run, flags, []string{image})...)
	podman(t, "exec", "node", "chronik", "cluster", "health", "--wait", check.WaitMax.String())
}

// stop stops a container, which must shut down cleanly.
func stop(t *testing.T, name string) {
	t.Helper()
	podman(t, "stop", "--time=300", name)
	check.Contains(t, podman(t, "inspect", "--format=exit code {{.State.ExitCode}}", name), "exit code 0")
	check.Contains(t, podman(t, "logs", name), "stopped cleanly")
}
