// Package group is `chronik group`: it shows groups of all four types, and moves their offsets.
//
// It has the flags, the questions and the tables. Package consumers does the work.
package group
