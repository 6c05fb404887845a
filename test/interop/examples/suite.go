package examples

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// folder is a folder of examples, with the commands that the README gives for it.
type folder struct {
	name, install      string
	producer, consumer string
	further            []example
}

// example is a check of programs other than a folder's producer and consumer.
type example struct {
	name string
	run  func(*trial)
}

// createVenv begins the Python folder's install command. The suite links an installed environment instead.
const createVenv = "python3 -m venv .venv && "

// quickJVM saves CPU in programs that run for seconds.
const quickJVM = "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

func folders() []folder {
	return []folder{
		{"java", "mvn -q package", "java -cp target/orders.jar Producer", "java -cp target/orders.jar Consumer",
			[]example{{"a worker accepts, rejects and releases jobs", (*trial).worksOnQueue}}},
		{"node", "npm ci", "npm run -s producer", "npm run -s consumer", nil},
		{"python", createVenv + ".venv/bin/pip install -r requirements.txt", ".venv/bin/python producer.py", ".venv/bin/python consumer.py",
			[]example{{"an Avro record is written and read", (*trial).usesAvro}}},
		{"go", "go build -o bin/ ./...", "bin/producer", "bin/consumer", []example{
			{"an abort leaves no duplicate", (*trial).survivesAbort},
			{"kills leave no duplicate", (*trial).survivesKills},
		}},
	}
}

// Install installs the languages' tools, kcat, and the Python packages.
func Install(ctx context.Context, t *toolchain.Tools) (err error) {
	t.Schemas.Python, err = t.PythonFor(ctx, "schemas/python")
	return errors.Join(err, toolchain.InstallKcat(ctx, t), t.Need(ctx, "javac", "default-jdk-headless"), t.Need(ctx, "mvn", "maven"),
		t.Need(ctx, "node", "nodejs"), t.Need(ctx, "npm", "npm"))
}

// Run runs every example without a login and with a certificate, and the producers and consumers with a password too.
func Run(s *harness.Suite) {
	for _, f := range folders() {
		f.run(s)
	}
	try(s, "", certificate, example{"kcat -F reads librdkafka.properties", (*trial).usesKcat})
}

func (f folder) run(s *harness.Suite) {
	var dir string
	defer func() { _ = os.RemoveAll(dir) }()
	if !s.Check(f.name+": a copy of the folder installs", func(c *harness.Check) {
		var err error
		dir, err = os.MkdirTemp("", "examples-")
		c.NoError(err)
		f.installIn(c, dir)
	}) {
		return
	}
	for _, as := range []login{plain, certificate, password} {
		try(s, dir, as, example{f.name + ": orders are written and read", f.exchangesOrders})
		for _, e := range f.further {
			// The Kafka clients of a folder share their login. Only the registry's client has one of its own.
			if as != password || f.name == "python" {
				try(s, dir, as, example{f.name + ": " + e.name, e.run})
			}
		}
	}
	try(s, dir, certificate, example{f.name + ": a refused record and a missing right end in failure", f.reportsFailures})
	if f.name == "node" {
		try(s, dir, password, example{f.name + ": a refused login is reported", f.reportsRefusedLogin})
	}
}

func (f folder) installIn(c *harness.Check, dir string) {
	const copySources = `git ls-files -z --cached --others --exclude-standard | xargs -0 cp --parents --target-directory="$1"`
	c.Exec(command.Line{Args: []string{"sh", "-c", copySources, "sh", dir}, Dir: filepath.Join(c.Tools.Checkout(), "examples", f.name)})
	install, isPython := strings.CutPrefix(f.install, createVenv)
	if isPython {
		c.NoError(os.Symlink(filepath.Dir(filepath.Dir(c.Tools.Schemas.Python)), filepath.Join(dir, ".venv")))
	}
	// Without an index, pip only confirms that the shared environment has what requirements.txt asks for.
	env := []string{"PIP_NO_INDEX=1", quickJVM}
	c.Exec(command.Line{Name: install, Args: []string{"sh", "-c", install}, Dir: dir, Env: env, Limit: command.InstallMax})
}
