package records

import (
	"bufio"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/schema/rest"
)

// text returns a body without a byte order mark. UTF-16 with a mark is converted here, and other charsets by toUTF8.
func (c *call) text(from *bufio.Reader) io.Reader {
	text, wasUTF16 := plaintext.Unmarked(from)
	if _, parameters, _ := mime.ParseMediaType(c.Header.Get("Content-Type")); !wasUTF16 {
		c.charset = strings.ToLower(parameters["charset"])
	}
	return text
}

// toUTF8 converts JSON from the charset of the Content-Type. ASCII passes whatever that is.
func (c *call) toUTF8(text []byte) ([]byte, error) {
	switch {
	case slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, c.charset),
		!slices.ContainsFunc(text, func(b byte) bool { return b >= utf8.RuneSelf }):
		return text, nil
	case !slices.Contains([]string{"iso-8859-1", "iso8859-1", "iso_8859-1", "latin1", "latin-1", "windows-1252", "cp1252"}, c.charset):
		return nil, rest.Errorf(http.StatusUnsupportedMediaType, "The Content-Type has charset=%.50s. Send UTF-8, and say charset=utf-8.", c.charset)
	}
	text, err := plaintext.FromWindows1252(text)
	if err != nil {
		return nil, badRequest("The Content-Type has charset=%s, but the body %v. Send UTF-8, and say charset=utf-8.", c.charset, err)
	}
	return text, nil
}
