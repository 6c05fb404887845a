package httpstore

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// A proxy in front of a store that is down may send a page with any status. The functions here look for what only a
// store's answer has. Headers such as x-amz-request-id help, but cannot be required: not all stores send them.

// answerStartBytes is how much of a body is read to recognize it. It holds a store's whole error.
const answerStartBytes = 64 << 10

// peek returns the start of a body, which can then still be read whole.
func peek(r *http.Response) ([]byte, error) {
	start, err := io.ReadAll(io.LimitReader(r.Body, answerStartBytes))
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), r.Body), r.Body}
	return start, err
}

// ErrorOf returns the code and the message of a store's error. For any other page it returns no code, and the page.
func ErrorOf(r *http.Response) (code, message string) {
	body, _ := peek(r) // an incomplete error does not parse
	var answer struct {
		XMLName       xml.Name `xml:"Error"`
		Code, Message string
	}
	if xml.Unmarshal(body, &answer) != nil {
		answer.Code, answer.Message = "", string(body)
	}
	return cmp.Or(r.Header.Get("x-ms-error-code"), r.Header.Get("x-minio-error-code"), answer.Code), answer.Message
}

// HasRequestID reports whether an answer has the header by which a store names a request.
func HasRequestID(r *http.Response) bool {
	return r.Header.Get("x-amz-request-id")+r.Header.Get("x-ms-request-id")+r.Header.Get("x-guploader-uploadid") != ""
}

func etag(r *http.Response) string { return strings.ToLower(strings.Trim(r.Header.Get("ETag"), `"`)) }

// IsEmpty reports whether an answer has the status, and no body.
func IsEmpty(r *http.Response, status int) bool {
	body, err := peek(r)
	return r.StatusCode == status && err == nil && len(bytes.TrimSpace(body)) == 0
}

// IsDocument reports whether an answer is an XML document with one of the root elements.
func IsDocument(r *http.Response, roots ...string) bool {
	body, _ := peek(r) // the reader of the whole document fails
	for decoder := xml.NewDecoder(bytes.NewReader(body)); ; {
		token, err := decoder.Token()
		if root, ok := token.(xml.StartElement); ok || err != nil {
			return r.StatusCode == http.StatusOK && slices.Contains(roots, root.Name.Local)
		}
	}
}

// ConfirmsUpload reports whether the answer to a PUT repeats the content's MD5, or has another ETag from a store, as
// with encryption.
func ConfirmsUpload(r *http.Response, status int) bool {
	sent := r.Request.Header.Get("Content-MD5")
	sum, _ := base64.StdEncoding.DecodeString(sent) // MD5 has made it
	repeated := etag(r) == hex.EncodeToString(sum) || r.Header.Get("Content-MD5") == sent
	fromStore := HasRequestID(r) || r.Header.Get("x-amz-server-side-encryption") != ""
	return IsEmpty(r, status) && etag(r) != "" && (repeated || fromStore)
}

// IsObject reports whether an answer has the range of an object that was asked for. All reads ask for a range, since a
// page with the status 200 may otherwise differ from an object in nothing.
func IsObject(r *http.Response) bool {
	var from, to, first, last, size int64
	if _, err := fmt.Sscanf(r.Request.Header.Get("Range")+r.Request.Header.Get("x-ms-range"), "bytes=%d-%d", &from, &to); err != nil {
		return false
	}
	// A web server serves ranges of its page too. An object is binary, unless a tool that copied it has guessed a type.
	kind := strings.ToLower(r.Header.Get("Content-Type"))
	binary := strings.Contains(kind, "octet-stream")
	if strings.Contains(kind, "html") {
		return false
	}
	got := r.Header.Get("Content-Range")
	if got == "" { // some stores answer so if the range covers the object
		return r.StatusCode == http.StatusOK && from == 0 && etag(r) != "" && (HasRequestID(r) || binary && hasMD5(r))
	}
	_, err := fmt.Sscanf(got, "bytes %d-%d/%d", &first, &last, &size)
	fits := err == nil && first == from && last == min(to, size-1) && (r.ContentLength < 0 || r.ContentLength == last-first+1)
	return fits && (binary || kind == "" || HasRequestID(r) || hasMD5(r))
}

// hasMD5 reports whether the ETag has S3's form: an MD5, and the number of parts if there were several.
func hasMD5(r *http.Response) bool {
	digits, _, _ := strings.Cut(etag(r), "-")
	sum, err := hex.DecodeString(digits)
	return err == nil && len(sum) == 16
}
