// Package restorepoint writes restore points to the object store, and deletes what nothing needs any more.
package restorepoint
