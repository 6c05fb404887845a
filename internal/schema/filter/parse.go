package filter

import (
	"encoding/json"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/schema/jsondoc"
)

const (
	// expressionBytesMax bounds an expression, and with it the depth of the parser's recursion.
	expressionBytesMax = 4096
	// stepsMax bounds Filter.Steps.
	stepsMax = 5000
)

// Error says what is wrong with an expression, and where.
type Error struct {
	// Column counts characters from 1.
	Column int
	Reason string
	rest   string
}

func (e *Error) Error() string {
	if e.rest == "" {
		return fmt.Sprintf("column %d, at the end: %s", e.Column, e.Reason)
	}
	return fmt.Sprintf("column %d, at `%.20s`: %s", e.Column, e.rest, e.Reason)
}

// parser reads an expression. After the first error it has no input left, so every rule returns.
type parser struct {
	Filter
	text, rest string
	err        *Error
}

// Compile parses an expression. Its error is an *Error.
func Compile(expression string) (*Filter, error) {
	p := &parser{text: expression, rest: expression}
	if len(expression) > expressionBytesMax {
		p.failf("the filter is longer than %d bytes", expressionBytesMax)
	}
	if !utf8.ValidString(expression) {
		p.failf("the filter is not in UTF-8; set the terminal to that encoding")
	}
	p.root = p.either()
	p.skipBlanks()
	if p.rest != "" {
		p.failf("expected and, or, or the end")
	}
	if p.err != nil {
		return nil, p.err
	}
	return &p.Filter, nil
}

func (p *parser) failf(format string, args ...any) {
	if p.err == nil {
		column := utf8.RuneCountInString(p.text[:len(p.text)-len(p.rest)]) + 1
		p.err, p.rest = &Error{Column: column, Reason: fmt.Sprintf(format, args...), rest: p.rest}, ""
	}
}

func (p *parser) skipBlanks() { p.rest = strings.TrimLeftFunc(p.rest, unicode.IsSpace) }

// word returns the name, keyword or number that comes next, and leaves it there.
func (p *parser) word(also string) string {
	after := strings.TrimLeftFunc(p.rest, func(r rune) bool { return isInWord(r) || strings.ContainsRune(also, r) })
	return p.rest[:len(p.rest)-len(after)]
}

func isInWord(r rune) bool {
	return unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.IsMark(r) || strings.ContainsRune("_-$@", r)
}

// take skips the first of some symbols or keywords that comes next, and returns it.
func (p *parser) take(tokens ...string) string {
	p.skipBlanks()
	for _, token := range tokens {
		if word := p.word("."); strings.EqualFold(word, token) || word == "" && strings.HasPrefix(p.rest, token) {
			p.rest = p.rest[max(len(word), len(token)):]
			return token
		}
	}
	return ""
}

func (p *parser) either() test {
	tests := []test{p.both()}
	for p.take("or", "||") != "" {
		tests = append(tests, p.both())
	}
	return func() bool {
		return slices.ContainsFunc(tests, func(t test) bool { return t() })
	}
}

func (p *parser) both() test {
	tests := []test{p.term()}
	for p.take("and", "&&") != "" {
		tests = append(tests, p.term())
	}
	return func() bool {
		return !slices.ContainsFunc(tests, func(t test) bool { return !t() })
	}
}

func (p *parser) term() test {
	if p.take("not", "!") != "" {
		inner := p.term()
		return func() bool { return !inner() }
	}
	if p.take("(") != "" {
		inner := p.either()
		if p.take(")") == "" {
			p.failf("expected and, or, or )")
		}
		return inner
	}
	start := p.rest
	path, in := p.path()
	c := &condition{field: start[:len(start)-len(p.rest)]}
	p.condition(c)
	c.text = start[:len(start)-len(p.rest)]
	p.spend(len(path) + 1)
	p.conditions, in.used = append(p.conditions, c), true
	wanted := func(value jsondoc.Value) bool {
		if c.operator == "contains" && value.Is(jsondoc.Array) {
			return in.contains(value, c)
		}
		return c.meets(value)
	}
	return func() bool {
		c.tried = true
		return in.meets(path, wanted)
	}
}

func (p *parser) spend(steps int) {
	p.steps += steps
	if p.steps > stepsMax {
		p.failf("the filter takes more than %d steps for each byte; use smaller counts in {}", stepsMax)
	}
}

func (p *parser) path() (path []step, in *side) {
	in = &p.value
	switch first := p.word(""); {
	case first == "$key":
		p.rest, in = p.rest[len(first):], &p.key
	case first == "$value":
		p.rest = p.rest[len(first):]
	case first != "":
		p.rest, path = p.rest[len(first):], []step{{name: first}}
	case !strings.HasPrefix(p.rest, ".") && !strings.HasPrefix(p.rest, "["):
		p.failf(`expected a field, such as customer.name, ["first name"] or $key`)
	}
	for {
		switch {
		case strings.HasPrefix(p.rest, "."):
			p.rest = p.rest[1:]
			name := p.word("")
			if name == "" {
				p.failf(`expected a field's name; write an unusual one as ["first name"]`)
			}
			p.rest, path = p.rest[len(name):], append(path, step{name: name})
		case strings.HasPrefix(p.rest, "["):
			p.rest = p.rest[1:]
			path = append(path, p.subscript())
			if p.take("]") == "" {
				p.failf("expected ]")
			}
		default:
			return path, in
		}
	}
}

func (p *parser) subscript() step {
	if p.take("*") != "" || strings.HasPrefix(p.rest, "]") {
		return step{each: true}
	}
	if name, ok := p.quoted(false); ok {
		return step{name: name}
	}
	word := p.word("")
	index, err := strconv.Atoi(word)
	if err != nil {
		p.failf("expected an index, * for any element, or a name in quotes")
	}
	p.rest = strings.TrimPrefix(p.rest, word)
	return step{index: index, isElement: true}
}

// condition reads what follows a path.
func (p *parser) condition(c *condition) {
	switch c.operator = p.take("==", "=~", "=", "!=", "<=", ">=", "<", ">", "contains", "matches", "exists"); c.operator {
	case "exists":
	case "matches", "=~":
		c.pattern = p.pattern()
	case "":
		p.failf("expected ==, !=, <, <=, >, >=, contains, matches or exists")
	default:
		c.literal = p.literal(!c.isOrdered())
	}
}

// literal reads a string or a number, or if unordered is set, also true, false or null.
func (p *parser) literal(unordered bool) literal {
	if text, ok := p.quoted(false); ok {
		return newLiteral(jsondoc.String, text)
	}
	word := p.word(".+")
	var kind jsondoc.Kind
	switch {
	case parseMoment([]byte(p.word(".+:"))).Valid():
		p.failf("expected quotes around the time")
	case numberSyntax().MatchString(word):
		kind = jsondoc.Number
	case unordered && (word == "true" || word == "false"):
		kind = jsondoc.Boolean
	case unordered && word == "null":
		kind = jsondoc.Null
	case unordered:
		p.failf(`expected "text" in quotes, a number, true, false or null`)
	default:
		p.failf(`expected "text" in quotes, or a number`)
	}
	p.rest = strings.TrimPrefix(p.rest, word)
	return newLiteral(kind, word)
}

// quoted reads a string in double or single quotes, if one comes next. It has JSON's escapes, unless raw is set.
func (p *parser) quoted(raw bool) (text string, ok bool) {
	p.skipBlanks()
	if p.rest == "" || p.rest[0] != '"' && p.rest[0] != '\'' {
		return "", false
	}
	end := 1
	for ; end < len(p.rest) && p.rest[end] != p.rest[0]; end++ {
		if p.rest[end] == '\\' {
			end++
		}
	}
	if end >= len(p.rest) {
		p.failf("the closing quote is missing")
		return "", true
	}
	text = p.rest[1:end]
	asJSON := strings.NewReplacer(`\\`, `\\`, `\"`, `\"`, `\'`, `'`, `"`, `\"`, "\t", `\t`, "\n", `\n`)
	if !raw && json.Unmarshal([]byte(`"`+asJSON.Replace(text)+`"`), &text) != nil {
		p.failf(`the text has an escape that JSON does not have; write \\ for a backslash`)
		return "", true
	}
	p.rest = p.rest[end+1:]
	return text, true
}

func (p *parser) pattern() *regexp.Regexp {
	p.skipBlanks()
	start := p.rest
	text, ok := p.quoted(true)
	if !ok {
		p.failf("expected a regular expression in quotes")
	}
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err == nil {
		program, _ := syntax.Compile(parsed.Simplify()) // it never fails
		p.spend(len(program.Inst))
	}
	if p.err != nil {
		return nil
	}
	pattern, err := regexp.Compile(text)
	if err != nil {
		p.rest = start
		p.failf("the regular expression is not valid: %s", strings.TrimPrefix(err.Error(), "error parsing regexp: "))
	}
	return pattern
}
