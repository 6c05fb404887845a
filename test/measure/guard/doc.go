// Package guard checks whether the working directory's benchmarks are slower than those of a commit, or allocate more. It
// builds the test binaries of both and alternates between them, so that other load on the machine affects both alike. It
// stores no results between runs.
// A package that has moved since the commit is paired by its name.
//
// A figure has grown if every new run is above every run of the base, and the medians differ by more than a change of memory
// layout explains. For two equal programs with N runs each, the first condition holds once in (2N)!/(N!)² times: 924 for
// six. For the number of allocations, which does not depend on the machine, that condition is enough. On a noisy machine the
// ranges overlap and nothing is found. The printed range of the ratio shows the noise.
package guard
