// Package upgrade builds the previous release of chronik from the git history. It upgrades three nodes of that release one by one
// under load, and takes them back. The fixtures of testkit/fixture cover the data of all releases.
package upgrade
