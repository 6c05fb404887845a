// Package measure is the program that measures chronik: go run ./test measure SCENARIO [flags]. It prints Markdown tables
// headed by the commit and the machine, and -block writes them into docs/reference/performance.md. Progress goes to standard error.
//
// command.go has the table of scenarios. Each scenario has a file here, and a large one keeps its machinery in the
// subpackage of the same name. All scenarios are built from the same parts:
//
//   - harness: clusters (through internal/tools/nodes/cluster), topics and metrics
//   - internal/tools/bench/comparison: loads as Shapes, their warm-up, the nodes' resource use, and what a sustained rate is
//   - internal/tools/bench/load and verify: records that a scenario numbers or places itself, and their read-back
//   - internal/tools/bench/stats and table: medians, percentiles and tables
//
// A run fails if a guarantee is broken, such as by a lost record. Goals are printed beside the figures but decide
// nothing, because machines differ. The exception is guard, which compares two commits on the same machine.
package measure
