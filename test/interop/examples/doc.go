// Package examples runs the programs in the repository's folder examples as a user would: from a copy of their folder, with the
// commands of its README, against a plain node and against one that chronik-server init has prepared.
package examples
