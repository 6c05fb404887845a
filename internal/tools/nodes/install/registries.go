package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// Conda installs the packages of conda-forge that a manifest names, and returns the directory of their programs.
func (p *Place) Conda(ctx context.Context, name, manifest string) (string, error) {
	dir, err := p.Installed(name, manifest, func(dir string) error {
		if _, err := exec.LookPath("micromamba"); err != nil {
			return fmt.Errorf("it comes from conda-forge, and micromamba is not on the PATH; install that first: %s",
				"https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html")
		}
		return command.Succeed(ctx, command.Line{Limit: command.InstallMax,
			Args: []string{"micromamba", "create", "-qy", "-p", filepath.Join(dir, "env"), "-c", "conda-forge", "-f", manifest}})
	})
	return filepath.Join(dir, "env", "bin"), err
}

// Npm installs what the lock file in test/clients/name lists, without running its scripts, and returns node_modules.
func (p *Place) Npm(ctx context.Context, name string) (string, error) {
	if err := p.Need(ctx, "node", "nodejs"); err != nil {
		return "", err
	}
	if err := p.Need(ctx, "npm", "npm"); err != nil {
		return "", err
	}
	dir, err := p.Installed(name, filepath.Join(p.Sources, name, "package-lock.json"), func(dir string) error {
		for _, file := range []string{"package.json", "package-lock.json"} {
			data, err := os.ReadFile(filepath.Join(p.Sources, name, file))
			if err != nil {
				return err
			}
			if err := os.WriteFile(filepath.Join(dir, file), data, 0o644); err != nil {
				return err
			}
		}
		return command.Succeed(ctx, command.Line{Dir: dir, Limit: command.InstallMax,
			Args: []string{"npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"}})
	})
	return filepath.Join(dir, "node_modules"), err
}
