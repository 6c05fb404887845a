package main

import (
	"bytes"
	"cmp"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// component is an entry of a CycloneDX SBOM.
type component struct {
	Type    string `json:"type"`
	Name    string `json:"name"`
	Version string `json:"version"`
	URL     string `json:"purl"`
}

// standardLibrary is what vulnerability databases call Go's own packages.
const standardLibrary = "stdlib"

func goModule(kind, name, version string) component {
	return component{kind, name, version, "pkg:golang/" + name + "@" + url.QueryEscape(version)}
}

// modulesOf lists the modules linked into programs. go.mod would also list those that only tests need.
func modulesOf(programs []file) ([]component, error) {
	var all []component
	for _, p := range programs {
		info, err := buildinfo.Read(bytes.NewReader(p.data))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", p.name, err)
		}
		all = append(all, goModule("library", standardLibrary, strings.TrimPrefix(info.GoVersion, "go")))
		for _, m := range info.Deps {
			all = append(all, goModule("library", m.Path, m.Version))
		}
	}
	slices.SortFunc(all, func(a, b component) int { return cmp.Compare(a.URL, b.URL) })
	return slices.Compact(all), nil
}

var bundledHeading = regexp.MustCompile(`(?m)^## (\S+) - (\S+)`)

// consoleLibraries lists the console's JavaScript libraries, from the licence file that the bundler writes.
func (r *release) consoleLibraries() (all []component, licences file, err error) {
	text, err := os.ReadFile(filepath.Join(r.dir, "internal", "gateway", "console", "dist", "licenses.txt"))
	for _, m := range bundledHeading.FindAllStringSubmatch(string(text), -1) {
		all = append(all, component{"library", m[1], m[2], "pkg:npm/" + m[1] + "@" + m[2]})
	}
	return all, plain("console-licences", text), err
}

func (r *release) writeSBOM(stem string, components []component) error {
	data, err := json.MarshalIndent(map[string]any{
		"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "components": components,
		"metadata": map[string]any{"timestamp": r.time, "component": goModule("application", "github.com/chronik/chronik", "v"+r.version)},
	}, "", "  ")
	if err != nil {
		return err
	}
	return r.write(stem+".cdx.json", append(data, '\n'))
}

// licencesOf returns our licence, and those of the modules, which must accompany every copy.
func (r *release) licencesOf(modules []component) ([]file, error) {
	var others []byte
	for _, m := range modules {
		where := []string{"go", "list", "-m", "-f", "{{.Dir}}", m.Name}
		if m.Name == standardLibrary {
			where = []string{"go", "env", "GOROOT"}
		}
		dir, err := output(r.dir, []string{"GOWORK=off"}, where...)
		if err != nil {
			return nil, err
		}
		text, err := licenceIn(strings.TrimSpace(dir))
		if err != nil {
			return nil, err
		}
		others = fmt.Appendf(others, "==== %s %s\n\n%s", m.Name, m.Version, text)
	}
	own, err := licenceIn(r.dir)
	return []file{plain("copyright", own), plain("third-party-licences", others)}, err
}

var licenceFile = regexp.MustCompile(`^(?i:licen[cs]e|copying|notice|patents)(\.txt|\.md|\.Golang|-\w+)?$`)

func licenceIn(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, e := range entries {
		if licenceFile.MatchString(e.Name()) {
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			all = append(append(all, text...), '\n')
		}
	}
	if all == nil {
		return nil, fmt.Errorf("%s has no licence file, so it cannot be released", dir)
	}
	return all, nil
}
