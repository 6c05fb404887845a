package saved

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/tools/bench/output"
)

// Dir is a directory with a file SCENARIO.json for each scenario that was measured.
type Dir string

func (d Dir) path(scenario string) string { return filepath.Join(string(d), scenario+".json") }

// Read returns a scenario's measurements in the order of its loads. It returns none if the scenario has no file.
func (d Dir) Read(scenario string) ([]Measurement, error) {
	data, err := os.ReadFile(d.path(scenario))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var all []Measurement
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, fmt.Errorf("%s is damaged; remove it, and measure the scenario again: %w", d.path(scenario), err)
	}
	return all, nil
}

// Save stores the turns of one load and system, at least one. They replace what was stored of that load and system.
func (d Dir) Save(turns []Measurement) error {
	scenario := turns[0].Scenario
	all, err := d.Read(scenario)
	if err := errors.Join(err, os.MkdirAll(string(d), 0o755)); err != nil {
		return err
	}
	all = append(slices.DeleteFunc(all, turns[0].Repeats), turns...)
	slices.SortStableFunc(all, func(a, b Measurement) int { return a.Position - b.Position })
	return output.WriteFile(d.path(scenario), func(w io.Writer) error { return json.NewEncoder(w).Encode(all) })
}

// Repeats reports whether both are of the same load and system.
func (m Measurement) Repeats(other Measurement) bool {
	return m.Name == other.Name && m.System.Name == other.System.Name
}
