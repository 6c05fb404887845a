package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }
func (p platform) isLinux() bool  { return p.os == "linux" }

// parsePlatforms reads os/arch,os/arch. An empty list means all.
func parsePlatforms(list string) ([]platform, error) {
	all := []platform{
		{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"}, {"windows", "arm64"},
	}
	if list == "" {
		return all, nil
	}
	var chosen []platform
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(all, func(p platform) bool { return p.String() == name })
		if i < 0 {
			return nil, fmt.Errorf("PLATFORMS: %q is none of %v", name, all)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// built holds the build results from which all packages of a platform are made.
type built struct {
	platform
	programs   []file
	licences   []file
	components []component
}

func (r *release) build(p platform) (*built, error) {
	dir, err := r.compile(p)
	if err != nil {
		return nil, err
	}
	b := &built{platform: p}
	if b.programs, err = readTree(dir); err != nil {
		return nil, err
	}
	for i := range b.programs {
		b.programs[i].mode = 0o755
	}
	if b.components, err = modulesOf(b.programs); err != nil {
		return nil, err
	}
	bundled, notices, err := r.consoleLibraries()
	if err != nil {
		return nil, err
	}
	b.licences, err = r.licencesOf(b.components)
	b.components, b.licences = append(b.components, bundled...), append(b.licences, notices)
	return b, err
}

// compile builds the programs for p and returns their directory. It uses the compiler flags
// of `make build`, to share its cache.
func (r *release) compile(p platform) (string, error) {
	dir := filepath.Join(r.scratch, p.String())
	environ := []string{
		"GOOS=" + p.os, "GOARCH=" + p.arch, "CGO_ENABLED=0",
		// Go settings in the builder's environment must not affect a release.
		"GOFLAGS=-mod=readonly", "GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOFIPS140=off",
	}
	_, err := output(r.dir, environ, "go", "build", "-trimpath", "-ldflags=-s -w",
		"-o", dir+"/", "./cmd/chronik", "./cmd/chronik-server")
	return dir, err
}
