// Package upgrade builds earlier releases of chronik from the git history, and upgrades clusters of them node by node
// under load.
package upgrade
