package properties

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/chronik/chronik/internal/platform/plaintext"
)

// Property is a setting in a file.
type Property struct {
	Name, Value string
	Line        int // of its first character, from 1
}

// Parse reads a file as java.util.Properties does. If a name is there twice, the last one counts;
// lines without a name are ignored. ${} is plain text.
func Parse(raw []byte) ([]Property, error) {
	text, err := plaintext.DecodeProperties(raw)
	if err != nil {
		return nil, err
	}
	var all []Property
	lines := strings.Split(string(text), "\n")
	for i := 0; i < len(lines); i++ {
		line := strings.TrimLeft(lines[i], blanks+"\ufeff") // joined files have a byte order mark each
		if line == "" || line == `\` || line[0] == '#' || line[0] == '!' {
			continue // a backslash alone continues nothing
		}
		first := i + 1
		for continues(line) {
			line = line[:len(line)-1]
			i++
			if i == len(lines) {
				break
			}
			line += strings.TrimLeft(lines[i], blanks)
		}
		p, err := parseProperty(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", first, err)
		}
		if p.Name != "" {
			p.Line = first
			all = append(all, p)
		}
	}
	return all, nil
}

// blanks are the characters that Java takes for space within a line.
const blanks = " \t\f"

// continues reports whether a line continues on the next one: its last backslash is not escaped.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// parseProperty splits a whole line at the first =, : or space that is not escaped.
func parseProperty(line string) (p Property, err error) {
	// Nobody means Latin-1's control codes. Windows-1252 has € and curly quotes there, and a wrong path or password would go unnoticed.
	if strings.ContainsFunc(line, func(r rune) bool { return 0x80 <= r && r <= 0x9f }) {
		return p, errors.New("holds a control code, since a file that is not UTF-8 is read as Latin-1; save the file as UTF-8")
	}
	end := 0
	for end < len(line) && !strings.ContainsRune("=:"+blanks, rune(line[end])) {
		if line[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(line))
	value := strings.TrimLeft(line[end:], blanks)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], blanks)
	}
	if p.Name, err = unescape(line[:end]); err != nil {
		return p, err
	}
	p.Value, err = unescape(value)
	return p, err
}

// unescape resolves \t, \n, \r, \f and \uXXXX. Before other characters it removes the backslash.
func unescape(s string) (string, error) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(s, `\`)
		out.WriteString(before)
		if !found || after == "" {
			return out.String(), nil
		}
		s = after[1:]
		switch c := after[0]; c {
		case 't':
			out.WriteByte('\t')
		case 'n':
			out.WriteByte('\n')
		case 'r':
			out.WriteByte('\r')
		case 'f':
			out.WriteByte('\f')
		case 'u':
			r, rest, err := codePoint(s)
			if err != nil {
				return "", err
			}
			out.WriteRune(r)
			s = rest
		default:
			out.WriteByte(c)
		}
	}
}

// codePoint reads the digits after \u. Characters above 65,535 are two of these, as in Java's
// strings.
func codePoint(s string) (r rune, rest string, err error) {
	unit, ok := hexadecimal(s)
	if !ok {
		// The characters are left out: they may be those of a password.
		return 0, "", errors.New(`\u... is no character: four hexadecimal digits follow \u; write \\ for a backslash`)
	}
	rest = s[4:]
	if next, found := strings.CutPrefix(rest, `\u`); found && utf16.IsSurrogate(unit) {
		if low, ok := hexadecimal(next); ok {
			if both := utf16.DecodeRune(unit, low); both != '\ufffd' {
				return both, next[4:], nil
			}
		}
	}
	if utf16.IsSurrogate(unit) {
		return 0, "", errors.New(`\u... is half of a UTF-16 character; write both halves, or the character itself`)
	}
	return unit, rest, nil
}

func hexadecimal(s string) (rune, bool) {
	if len(s) < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(s[:4], 16, 16)
	return rune(n), err == nil
}
