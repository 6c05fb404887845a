package main

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
)

// file is an entry of an archive, a package or an image.
type file struct {
	name      string // relative, with slashes
	mode      int64
	data      []byte
	link      string // the target, if this is a symbolic link
	directory bool
	owner     int // user id; the group is always root
}

func plain(name string, data []byte) file { return file{name: name, mode: 0o644, data: data} }

// readTree reads all files below dir, sorted. It ignores their modes, which depend on the umask.
func readTree(dir string) ([]file, error) {
	var all []file
	tree := os.DirFS(dir)
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(tree, name)
		all = append(all, plain(name, data))
		return err
	})
	return all, err
}

// readMatching reads the files below dir that match the patterns, each of which must match.
func readMatching(dir string, patterns ...string) ([]file, error) {
	var all []file
	tree := os.DirFS(dir)
	for _, pattern := range patterns {
		names, _ := fs.Glob(tree, pattern)
		if len(names) == 0 {
			return nil, fmt.Errorf("%s has no %s", dir, pattern)
		}
		for _, name := range names {
			data, err := fs.ReadFile(tree, name)
			if err != nil {
				return nil, err
			}
			all = append(all, plain(name, data))
		}
	}
	return all, nil
}

// below returns the files, moved into a directory.
func below(dir string, files ...[]file) []file {
	moved := slices.Concat(files...)
	for i := range moved {
		moved[i].name = path.Join(dir, moved[i].name)
	}
	return moved
}

// withParents adds missing parent directories, and sorts the result by name.
func withParents(files []file) []file {
	byName := make(map[string]file)
	for _, f := range files {
		byName[f.name] = f
		for dir := path.Dir(f.name); dir != "."; dir = path.Dir(dir) {
			if _, ok := byName[dir]; !ok {
				byName[dir] = file{name: dir, mode: 0o755, directory: true}
			}
		}
	}
	var sorted []file
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		sorted = append(sorted, byName[name])
	}
	return sorted
}
