package install

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// newestPython runs the requirements whose directory has no .python-version. Some libraries have builds only for an older one.
const newestPython = "3.15"

// Python installs Python's clients in a virtual environment, and returns its interpreter.
func (p *Place) Python(ctx context.Context) (interpreter string, err error) {
	return p.PythonFor(ctx, "python")
}

// PythonFor is Python with the requirements in a directory of test/clients.
func (p *Place) PythonFor(ctx context.Context, name string) (interpreter string, err error) {
	requirements := filepath.Join(p.Sources, name, "requirements.txt")
	dir, err := p.Installed(name, requirements, func(dir string) error {
		python, err := p.interpreterFor(ctx, filepath.Dir(requirements))
		if err != nil {
			return err
		}
		venv := []string{python, "-m", "venv", dir}
		if err := command.Succeed(ctx, command.Line{Args: venv, Limit: command.InstallMax}); err != nil {
			return err
		}
		pip := []string{filepath.Join(dir, "bin", "pip"), "install", "-q", "--disable-pip-version-check",
			"--only-binary", ":all:", "-r", requirements}
		return command.Succeed(ctx, command.Line{Args: pip, Limit: command.InstallMax})
	})
	return filepath.Join(dir, "bin", "python"), err
}

// interpreterFor returns the Python for the requirements in a directory: the machine's if it has that version, or else conda-forge's.
func (p *Place) interpreterFor(ctx context.Context, dir string) (string, error) {
	version := newestPython
	switch text, err := os.ReadFile(filepath.Join(dir, ".python-version")); {
	case err == nil:
		version = strings.TrimSpace(string(text))
	case !errors.Is(err, fs.ErrNotExist):
		return "", err
	}
	// It runs in dir, where a manager such as pyenv finds .python-version. Debian's packages may lack ensurepip.
	probe := []string{"python" + version, "-c", "import ensurepip, sys; print(sys.executable)"}
	if out, err := command.Run(ctx, command.Line{Args: probe, Dir: dir}); err == nil && out.Code == 0 {
		return strings.TrimSpace(out.Stdout), nil
	}
	manifest := filepath.Join(p.Cache, "python-"+version+".txt")
	if err := os.WriteFile(manifest, []byte("python="+version+"\n"), 0o644); err != nil {
		return "", err
	}
	bin, err := p.Conda(ctx, "python-"+version, manifest)
	return filepath.Join(bin, "python"), err
}
