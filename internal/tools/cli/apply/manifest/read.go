package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

// FileBytesMax bounds a file, whose parsed form takes up to a hundred times its size.
const FileBytesMax = 16 << 20

// Options says how files are read.
type Options struct {
	In io.Reader // the file "-"
	// StrimziCluster selects Strimzi's resources by their label strimzi.io/cluster.
	StrimziCluster string
	// ExternalTLS takes a KafkaUser of type tls, whose certificate Strimzi would issue, as one of type tls-external.
	ExternalTLS bool
	// Notef is told what is skipped.
	Notef func(format string, args ...any)
}

// reader collects the objects and the problems of all files.
type reader struct {
	Options
	objects  Objects
	implied  []*Object // the passwords, ACLs and quotas of users and groups that state none; another section may have them
	problems Problems
	values   int
	strimzi  strimziState
	// nothingIsMeant is set by "topics: {}", which is also the export of an empty cluster.
	nothingIsMeant bool
}

// Read reads files, and the YAML files and JSON resources that are directly in directories. It fails if they declare nothing.
func Read(paths []string, o Options) (Objects, error) {
	r := &reader{Options: o, objects: Objects{}}
	files, err := r.expand(paths)
	if err != nil {
		return nil, err
	}
	named := map[string]bool{}
	for _, path := range paths {
		named[filepath.Clean(path)] = true
	}
	for _, path := range files {
		text, err := r.readText(path)
		switch {
		case !named[path] && isJSON(path) && !isResourceJSON(text):
		case err != nil:
			return nil, fmt.Errorf("%s: %w", path, err)
		default:
			r.parse(path, separateJSON(text), named[path])
		}
	}
	r.strimzi.findPasswords()
	for _, o := range r.implied {
		if r.objects[o.Key] == nil {
			r.objects[o.Key] = o
		}
	}
	r.checkAbsentUsers()
	switch {
	case len(r.problems) > 0:
		return nil, r.problems.Err()
	case len(r.strimzi.others) > 0 && !r.strimzi.matched:
		return nil, fmt.Errorf("no resource is for the cluster %.100q of --strimzi-cluster; their labels %s have %.300q",
			r.StrimziCluster, clusterLabel, slices.Compact(slices.Sorted(slices.Values(r.strimzi.others))))
	case len(r.objects) == 0 && !r.nothingIsMeant:
		return nil, errors.New("the files declare nothing to apply; write topics: {} if that is meant")
	}
	return r.objects, nil
}

func isYAML(path string) bool {
	return slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(path)))
}

func isJSON(path string) bool { return strings.EqualFold(filepath.Ext(path), ".json") }

func (r *reader) expand(paths []string) (files []string, _ error) {
	for _, path := range paths {
		if info, err := os.Stat(path); path == "-" || err != nil || !info.IsDir() {
			files = append(files, filepath.Clean(path))
			continue
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name()[0] == '.' })
		for _, e := range entries {
			if sub := filepath.Join(path, e.Name()); e.IsDir() && hasOtherYAML(sub, paths) {
				r.Notef("%s: the subdirectory is skipped; name it too, to apply its files.", sub)
			}
		}
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() || !isYAML(e.Name()) && !isJSON(e.Name()) })
		if len(entries) == 0 {
			return nil, fmt.Errorf("%s: the directory has no .yaml, .yml or .json file", path)
		}
		for _, e := range entries {
			files = append(files, filepath.Join(path, e.Name()))
		}
	}
	slices.Sort(files)
	return slices.Compact(files), nil
}

// hasOtherYAML reports whether a directory has, at any depth, a YAML file that some paths do not lead to.
func hasOtherYAML(directory string, paths []string) (found bool) {
	isNamed := func(path string) bool {
		return slices.ContainsFunc(paths, func(other string) bool { return filepath.Clean(other) == path })
	}
	_ = filepath.WalkDir(directory, func(path string, _ fs.DirEntry, _ error) error { // what cannot be read has no files
		if found || isNamed(path) && !isYAML(path) {
			return fs.SkipDir
		}
		found = isYAML(path) && !isNamed(path)
		return nil
	})
	return found
}

func (r *reader) readText(path string) (text []byte, err error) {
	if path == "-" {
		text, err = bounded.ReadAll(r.In, FileBytesMax)
	} else {
		text, err = bounded.ReadFile(path, FileBytesMax)
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, e.Err
	} else if err != nil {
		return nil, err
	}
	return plaintext.Decode(text)
}

// parse reads a file. One that is not named itself, but by its directory, may be empty, as a template of Helm may leave it.
func (r *reader) parse(path string, text []byte, isNamed bool) {
	file := node{r: r, file: &file{path, strings.Split(string(text), "\n")}, line: 1}
	documents, err := decode(text)
	if err != nil {
		var cause string
		file.line, cause = locate(text, err)
		file.failf("this is not YAML: %.300s", cause)
		return
	}
	documents = slices.DeleteFunc(documents, func(d *yaml.Node) bool { return d.ShortTag() == "!!null" })
	if len(documents) == 0 && isNamed {
		file.failf("the file declares nothing; leave it out, or write topics: {} if that is meant")
	} else if len(documents) == 0 {
		r.Notef("%s: the empty file is skipped.", path)
	}
	for _, d := range documents {
		document := file.child("the file", d.Line, d)
		switch f := document.fields(); {
		case f.get("kind").given():
			document.kubernetes = true
			r.readResource(document.fields(), fields{}, 0)
		case isKustomization(path):
			r.skipKustomization(f)
		case d.Kind == yaml.MappingNode:
			r.readSections(document)
		}
	}
}

// decode returns the top-level value of each document.
func decode(text []byte) (documents []*yaml.Node, _ error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, document.Content...)
	}
}

// locate returns the line and the cause of a syntax error. The library gives no line for some errors, and for others that
// of the enclosing mapping. So this looks for the shortest part of the file that has the same error.
func locate(text []byte, failure error) (line int, cause string) {
	cause, first := strings.TrimPrefix(failure.Error(), "yaml: "), 1
	if rest, ok := strings.CutPrefix(cause, "line "); ok {
		number, rest, _ := strings.Cut(rest, ": ")
		first, _ = strconv.Atoi(number)
		cause = rest
	}
	const searchedMax = 1 << 20 // beyond it, the search would take seconds
	if len(text) > searchedMax {
		return first, cause
	}
	lines := bytes.SplitAfter(text, []byte("\n"))
	line = 1 + sort.Search(len(lines)-1, func(i int) bool {
		_, err := decode(bytes.Join(lines[:i+1], nil))
		return err != nil && err.Error() == failure.Error()
	})
	switch at := strings.TrimLeft(string(lines[line-1]), " "); {
	case strings.HasPrefix(at, "\t"):
		cause += "; indent with spaces, not tabs"
	case strings.Contains(at, "*") && strings.Contains(cause, "alphabetic or numeric"):
		cause += "; put a * in quotes"
	case strings.HasPrefix(at, "```"):
		cause += "; remove the lines with ```"
	case bytes.Contains(bytes.Join(lines[max(line-2, 0):line], nil), []byte("\u00a0")):
		cause += "; this line or the one before has a non-breaking space"
	}
	return line, cause
}

// declare adds an object that a node declares.
func (r *reader) declare(n node, o *Object) {
	o.At = n.at()
	if first := r.objects[o.Key]; first != nil {
		n.failf("%s is declared twice, first at %s", o.Key, first.At)
		return
	}
	r.objects[o.Key] = o
}

// declarePart adds the ACLs or the quotas of a user or group. If the node is not given, it has none.
func (r *reader) declarePart(n node, o *Object) {
	if n.given() || o.Absent {
		r.declare(n, o)
	} else {
		r.imply(n, o)
	}
}

// imply adds an object, unless it is declared elsewhere.
func (r *reader) imply(n node, o *Object) {
	o.At = n.at()
	r.implied = append(r.implied, o)
}
