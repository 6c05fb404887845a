package objstore

import (
	"errors"
	"fmt"
)

// UndeletedError says that Delete has removed all objects but these. The store as a whole works.
type UndeletedError struct {
	Keys  []string
	Cause error // why the first of them stays
}

func (e *UndeletedError) Error() string {
	if len(e.Keys) == 1 {
		return fmt.Sprintf("the store does not delete %s: %v", e.Keys[0], e.Cause)
	}
	return fmt.Sprintf("the store does not delete %d objects: %v", len(e.Keys), e.Cause)
}

func (e *UndeletedError) Unwrap() error { return e.Cause }

// Add notes keys that stay.
func (e *UndeletedError) Add(cause error, keys ...string) {
	if e.Cause == nil {
		e.Cause = cause
	}
	e.Keys = append(e.Keys, keys...)
}

// OrNil returns e, or nil if it has no keys.
func (e *UndeletedError) OrNil() error {
	if len(e.Keys) == 0 {
		return nil
	}
	return e
}

// concernsOnlyObjects reports whether the store has declined to change certain objects.
func concernsOnlyObjects(err error) bool {
	_, undeleted := errors.AsType[*UndeletedError](err)
	return undeleted || errors.Is(err, ErrImmutable)
}
