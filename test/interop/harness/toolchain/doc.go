// Package toolchain installs the tools and client programs that several suites use, and records the location of
// everything that is installed. Installers run one at a time before the first suite. After that, Tools is only read.
package toolchain
