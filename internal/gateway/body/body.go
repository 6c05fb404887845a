// Package body reads the bodies of HTTP requests within a limit, and within the memory of their user. It keeps no goroutine.
package body

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"

	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// BytesMax bounds a body.
	BytesMax = rest.RequestBytesMax
	// copies is how often a body is in memory on its way: as text, in decoders, as records, and in a request.
	copies = 5
)

// Reader reads a body within the limits. Its errors, except io.EOF, are *rest.Error.
type Reader struct {
	ctx     context.Context
	account *memory.Account
	source  io.Reader
	length  int64 // negative: unknown
	read    int
}

// Open returns the Reader of a request's body, which counts for an account.
func Open(r *http.Request, account *memory.Account) *Reader {
	return &Reader{ctx: r.Context(), account: account, source: r.Body, length: r.ContentLength}
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if r.read > memory.SmallBytesMax {
		if err := r.account.Grow(r.ctx, r, copies*r.expected()); rest.StatusOf(err) != 0 {
			return 0, err
		} else if err != nil {
			return 0, rest.Errorf(http.StatusServiceUnavailable, "The node is stopping. Try another.")
		}
	}
	n, err := r.source.Read(p)
	r.read += n
	switch {
	case r.read > BytesMax:
		return 0, rest.Errorf(http.StatusRequestEntityTooLarge, "The body has more than %d MiB. Send less at a time.", BytesMax>>20)
	case err == nil, errors.Is(err, io.EOF):
		return n, err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, rest.Errorf(http.StatusRequestTimeout, "The body has not arrived in time. Send the rest in a new request.")
	}
	return n, rest.Errorf(http.StatusBadRequest, "The body cannot be read: %v.", err)
}

// expected returns the size of a large body. If that is unknown, it grows in two steps, since each may have to wait.
func (r *Reader) expected() int {
	switch {
	case r.length >= 0:
		return int(min(r.length, BytesMax))
	case r.read <= BytesMax/8:
		return BytesMax / 8
	}
	return BytesMax
}

// Bytes returns how much has been read.
func (r *Reader) Bytes() int { return r.read }

// Release says that what has been read, and all else of the account, is no longer in memory. The limits then count anew,
// which a stream needs.
func (r *Reader) Release() {
	r.account.Release()
	r.read = 0
}
