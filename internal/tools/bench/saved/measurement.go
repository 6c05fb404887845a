// Package saved holds the results of a comparison: a Measurement for each load, system and turn. It keeps them in a file for each
// scenario, so that a long comparison can be run in parts, and arranges them as a table.
package saved

import (
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// Measurement is what one load found of one system, in one turn.
type Measurement struct {
	Scenario string         `json:"scenario"`
	Load     string         `json:"load"`           // its name on the command line
	Name     string         `json:"name"`           // its description, which is unique
	Position int            `json:"position"`       // in its scenario
	Rate     float64        `json:"rate,omitempty"` // records a second, if that is fixed
	System   report.System  `json:"system"`
	Machine  result.Machine `json:"machine"`
	Date     time.Time      `json:"date"`
	Seconds  float64        `json:"seconds"` // with the warm-up and the reading back

	// WarmUps has a curve for each set of JVMs that was warmed up on the load.
	WarmUps []warmup.Curve `json:"warmUps,omitempty"`
	// Compiling is the share of the measured time in which a JVM was compiling, if that is known.
	Compiling *float64 `json:"compiling,omitempty"`

	Figures []Figure        `json:"figures"`
	Runs    []result.Result `json:"runs,omitempty"`
	Remarks []string        `json:"remarks,omitempty"`
	Failure string          `json:"failure,omitempty"`
}

// Figure is one system's part of a report.Row.
type Figure struct {
	What    string        `json:"what"`
	Unit    string        `json:"unit"`
	Better  report.Better `json:"better"`
	Goals   []report.Goal `json:"goals,omitempty"`
	Values  []float64     `json:"values"`
	Ceiling float64       `json:"ceiling,omitempty"`
	Note    string        `json:"note,omitempty"` // why there is no value, or what is wrong with it
	// Explains is set if the figure only explains others, as the size of a batch does. No system wins by it.
	Explains bool `json:"explains,omitempty"`
}
