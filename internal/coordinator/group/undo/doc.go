// Package undo keeps the offsets that groups had before they were reset or deleted.
//
// It is pure: a Store decides on records, and changes when they are replayed. It must not know of
// members or of metadata.
package undo
