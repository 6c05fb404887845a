package archtest

import (
	"fmt"
	"go/ast"
	"path"
	"regexp"
	"slices"
)

const (
	partitionDir = "internal/cluster/partition"
	// featureFilesMax is how many files of that package may name an optional feature, the features' own included.
	featureFilesMax = 15
)

var (
	// featureWord matches the identifiers of mirroring, tiered storage, restore points and adoption.
	featureWord = regexp.MustCompile(`(?i)mirror|tier|remote|bucket|evict|localstart|restor|refill|adopt|copyindex`)
	// featureFile matches the names of the features' own files.
	featureFile = regexp.MustCompile(`^(mirror_|tier_|restore_|adoption)`)
	// featureSeams has the general files that may name a feature, and why.
	featureSeams = []string{
		"features.go",                          // has the questions that the general code asks
		"set.go",                               // wires all parts together
		"read.go", "lookup.go", "log_start.go", // a log may begin in the object store
		"set_aside.go", // the logs that a restore is building belong to no topic yet
	}
)

// FeaturesInPartition finds identifiers of the optional features in the general code of package partition, which has to be readable
// without them. Tests and comments may name them.
func FeaturesInPartition(t *Tree) []Problem {
	var found []Problem
	files := 0
	for _, f := range t.packages()[partitionDir] {
		name := firstFeatureName(f.Syntax)
		if name == nil {
			continue
		}
		files++
		if base := path.Base(f.Path); !featureFile.MatchString(base) && !slices.Contains(featureSeams, base) {
			found = append(found, Problem{Path: f.Path, Line: t.line(name.Pos()), What: "uses " + name.Name + ": ask the rules in features.go"})
		}
	}
	if files > featureFilesMax {
		found = append(found, Problem{Path: partitionDir, What: fmt.Sprintf("%d files name an optional feature, at most %d", files, featureFilesMax)})
	}
	return found
}

// firstFeatureName returns a file's first identifier of a feature, or nil. A tokens.Bucket is a rate limit, and no object store.
func firstFeatureName(file *ast.File) (first *ast.Ident) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "tokens" {
				return false
			}
		case *ast.Ident:
			if first == nil && featureWord.MatchString(n.Name) {
				first = n
			}
		}
		return first == nil
	})
	return first
}
