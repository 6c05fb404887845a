// Package upgrade builds earlier releases of chronik from the git history, and upgrades clusters of them node by node
// under load. It also checks that this build takes the ordinary loads that a release took, under the same memory limit.
package upgrade
