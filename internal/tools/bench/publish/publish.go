// Package publish writes the saved results of a comparison into the manual: a table for each scenario, Kafka's warm-up,
// and a few rows for the README. WriteBlock writes other figures.
package publish

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/saved"
)

const (
	performancePage = "docs/reference/performance.md"
	readmePage      = "README.md"
	// blockPrefix begins the names of all blocks.
	blockPrefix = "compare-"
)

// block is the content of a marked place in a page. It is empty if nothing was measured for it.
type block struct{ page, name, content string }

// Write writes the results into the checkout at root. It writes nothing if they are of two versions of a system, or of two machines.
// An earlier build is left out. A block without results stays as it is, since each table names its own versions.
// note is told what became of each block that has results.
func Write(root string, results saved.Dir, note func(string)) error {
	var all []saved.Measurement
	var blocks []block
	for _, scenario := range comparison.Scenarios(comparison.DefaultSizes()) {
		found, err := results.Read(scenario.Name)
		if err != nil {
			return err
		}
		found = slices.DeleteFunc(found, func(m saved.Measurement) bool { return m.System.Role == report.Earlier })
		content, err := scenarioTable(found)
		if err != nil {
			return err
		}
		all, blocks = append(all, found...), append(blocks, block{performancePage, scenario.Name, content})
	}
	if len(all) == 0 {
		return fmt.Errorf("there are no results in %s: measure first, or choose another directory with --results", results)
	}
	whole, err := saved.Table(all)
	if err := errors.Join(err, checkMachine(all)); err != nil {
		return err
	}
	return writeBlocks(root, note, append(blocks,
		block{performancePage, "warm-up", warmUpTable(all)},
		block{readmePage, "headline", headline(all, whole)},
	))
}

func checkMachine(all []saved.Measurement) error {
	first := all[0]
	for _, m := range all {
		if m.Machine.CPU != first.Machine.CPU || m.Machine.Cores != first.Machine.Cores {
			return fmt.Errorf("%s and %s were measured on different machines: measure one of them again", first.Load, m.Load)
		}
	}
	return nil
}

func writeBlocks(root string, note func(string), blocks []block) error {
	for _, b := range blocks {
		if b.content == "" {
			continue
		}
		err := WriteBlock(filepath.Join(root, b.page), blockPrefix+b.name, strings.TrimSpace(b.content))
		switch {
		case err == nil:
			note(fmt.Sprintf("%s, %s%s: written", b.page, blockPrefix, b.name))
		case !errors.Is(err, ErrNoBlock):
			return err
		default:
			note("left out: " + err.Error())
		}
	}
	return nil
}
