package console

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/login"
)

// compressFrom is the size from which a response is worth the compressor's memory.
const compressFrom = 64 << 10

// failure is the JSON form of an error.
type failure struct {
	Error  string `json:"error"`
	Status int    `json:"status"`
}

func failureOf(err error) failure { return failure{endpoint.Explain(err), endpoint.Status(err)} }

func writeFailure(w http.ResponseWriter, r *http.Request, err error) {
	f := failureOf(err)
	_ = writeJSON(w, r, f.Status, f) // a failure can always be encoded
}

// writeJSON writes a JSON response. If it returns an error, it has written nothing.
func writeJSON(w http.ResponseWriter, r *http.Request, status int, answer any) error {
	body, err := json.Marshal(answer)
	if err != nil {
		return endpoint.Errorf(http.StatusInternalServerError, "The console has a bug: %w", err)
	}
	if len(body) >= compressFrom && acceptsGzip(r) && !login.IsLocal(r) {
		w.Header().Set("Content-Encoding", "gzip")
		body = compress(body)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the browser has gone
	return nil
}

func readBody(w http.ResponseWriter, r *http.Request, bytesMax int64) ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bytesMax))
	if errors.As(err, new(*http.MaxBytesError)) {
		return nil, endpoint.Errorf(http.StatusRequestEntityTooLarge, "The request is larger than the %d KiB that the console takes.",
			bytesMax>>10)
	} else if err != nil {
		return nil, endpoint.Invalid("The request has not arrived in full. Try again.")
	}
	return body, nil
}

// acceptsGzip reports whether the client accepts gzip. It treats gzip with a q-value as a no; browsers send none.
func acceptsGzip(r *http.Request) bool {
	return slices.Contains(strings.Split(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), " ", ""), ","), "gzip")
}

func compress(plain []byte) []byte {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(plain) // writing to a buffer cannot fail
	_ = z.Close()
	return packed.Bytes()
}
