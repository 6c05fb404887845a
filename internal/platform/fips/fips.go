// Package fips keeps a process with GODEBUG=fips140=only from panicking. In that mode Go panics at most uses of an
// algorithm or a key that FIPS 140-3 does not approve. What protects something is refused first, with an error of this
// package. What protects nothing, such as an MD5 that names a schema, is exempt.
package fips

import (
	"crypto/fips140"
	"fmt"
)

// KeyBytesMin is the size of the shortest approved key of an HMAC or HKDF, and SaltBytesMin that of a salt of PBKDF2.
const (
	KeyBytesMin  = 14
	SaltBytesMin = 16
)

// Only reports whether only approved cryptography may be used.
func Only() bool { return fips140.Enforced() }

// Error is the refusal of something that is not approved.
type Error struct{ What, Remedy string }

func (e *Error) Error() string {
	return fmt.Sprintf("%s is not allowed with GODEBUG=fips140=only; %s", e.What, e.Remedy)
}

// Refuse returns an Error if only approved cryptography may be used, and otherwise nil.
func Refuse(what, remedy string) error {
	if !Only() {
		return nil
	}
	return &Error{what, remedy}
}

// CheckSize is Refuse for a key or a salt that has fewer bytes than it needs.
func CheckSize(what string, size, least int) error {
	if size >= least {
		return nil
	}
	return Refuse(fmt.Sprintf("%s of fewer than %d bytes", what, least), "use a longer one")
}

// Exempt calls a function that uses cryptography that is not approved, and protects nothing with it.
func Exempt[T any](f func() T) (result T) {
	fips140.WithoutEnforcement(func() { result = f() })
	return result
}
