package tier

import (
	"errors"
	"fmt"
)

var (
	// ErrPending is returned by Read while the records are being downloaded.
	ErrPending = errors.New("records are being read from the object store")
	// ErrOutOfRange is wrapped by the error for an offset that the remote log does not cover.
	ErrOutOfRange = errors.New("offset is not in the object store")
	// ErrBusy is returned by Read while too many other reads are pending.
	ErrBusy = fmt.Errorf("too many pending reads from the object store (%d); try again later", pendingReadsMax)
	// ErrIncomplete ends Keys for a log that has lost objects together with their manifest. Any object of the partition may
	// be one of them that has come back.
	ErrIncomplete = errors.New("a partition has lost records, and keeps all its objects until that is settled; see `chronik cluster verify`")
	// ErrClosed is returned by reads once Run has ended.
	ErrClosed = errors.New("reading from the object store has stopped")
)

// DamagedError reports that the store has returned data that differs from what was written.
type DamagedError struct {
	Key    string
	Reason string
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("object %s is damaged: %s; `chronik cluster verify` checks the whole bucket", e.Key, e.Reason)
}
