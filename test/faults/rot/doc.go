// Package rot damages the partitions of a stopped broker, as a failing disk or a careless operator would: it flips bits,
// truncates files, and removes files and directories. All damage is fsynced, so that a power loss does not undo it.
package rot
