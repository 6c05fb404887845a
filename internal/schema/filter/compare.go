package filter

import (
	"bytes"
	"fmt"
	"regexp"
	"time"

	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// literal is a string, a number, true, false or null in an expression, with all that it can stand for.
type literal struct {
	scalar
	number, seconds      jsondoc.Decimal
	isNumber, isDuration bool
	moment               units.Time
}

func newLiteral(kind jsondoc.Kind, text string) literal {
	l := literal{scalar: scalar{kind, []byte(text)}}
	l.number, l.isNumber = l.scalar.number()
	if l.isNumber {
		l.moment = epochMoment(l.number)
	} else if kind == jsondoc.String {
		l.moment = parseMoment(l.text)
		l.seconds, l.isDuration = parseDuration(l.text)
	}
	return l
}

// condition is a test of the values at a path, with what it has found out about them.
type condition struct {
	// text is the condition in the expression, and field its path.
	text, field string
	operator    string
	literal     literal
	pattern     *regexp.Regexp

	// tried is set once a record was tested, and compared once one had a value of a fitting type.
	tried, compared bool
	// mismatch describes the first value of another type. remark is the first comparison that may not be what the user means.
	mismatch, remark string
}

func (c *condition) meets(value jsondoc.Value) bool {
	switch c.operator {
	case "exists":
		c.compared = true
		return true
	case "matches", "=~":
		c.compared = true
		return !value.Is(jsondoc.Null) && c.pattern.Match(textOf(value))
	case "contains":
		if !value.Is(jsondoc.String) {
			c.mismatched(scalar{value.Kind(), value.Raw()})
			return false
		}
		c.compared = true
		return bytes.Contains(value.Content(), c.literal.text)
	case "!=":
		return !c.equals(value)
	case "==", "=":
		return c.equals(value)
	default:
		order, ok := c.compare(scalarOf(value))
		return ok && (order < 0 && c.operator[0] == '<' || order > 0 && c.operator[0] == '>' || order == 0 && len(c.operator) == 2)
	}
}

func (c *condition) equals(value jsondoc.Value) bool {
	order, ok := c.compare(scalarOf(value))
	return ok && order == 0
}

// compare returns the order of a value and the literal, and false if they cannot be compared.
func (c *condition) compare(v scalar) (order int, ok bool) {
	l := &c.literal
	switch {
	case l.kind == jsondoc.Null:
		c.compared = true
		return 0, v.kind == jsondoc.Null
	case l.kind == jsondoc.Boolean && v.kind == jsondoc.Boolean:
		order, ok = bytes.Compare(v.text, l.text), true
	case l.kind != jsondoc.Boolean && v.kind&(jsondoc.String|jsondoc.Number) != 0:
		order, ok = c.compareByValue(v)
	}
	c.compared = c.compared || ok
	if !ok {
		c.mismatched(v)
	}
	return order, ok
}

// compareByValue compares strings and numbers as the numbers, times or durations that they stand for, and else as text.
func (c *condition) compareByValue(v scalar) (int, bool) {
	l := &c.literal
	bothText, asText := v.kind == jsondoc.String && l.kind == jsondoc.String, bytes.Compare(v.text, l.text)
	if l.isNumber || l.moment.Valid() {
		number, isNumber := v.number()
		switch {
		case isNumber && l.isNumber && !bothText:
			return number.Compare(l.number), true
		case isNumber && l.isNumber:
			// They may be versions or postcodes.
			if order := number.Compare(l.number); order == 0 && asText != 0 || order != asText && c.isOrdered() {
				c.note("%v is compared as text. To compare numbers, leave out the quotes.", v)
			}
			return asText, true
		case isNumber && l.moment.HasDate:
			return c.compareMoments(v, epochMoment(number), v)
		}
	}
	if v.kind != jsondoc.String {
		return 0, false
	}
	if l.isDuration {
		if seconds, ok := parseSeconds(v.text); ok {
			return seconds.Compare(l.seconds), true
		}
	}
	switch m := parseMoment(v.text); {
	case !m.Valid():
	case l.kind != jsondoc.String && m.HasDate:
		return c.compareMoments(v, m, l.scalar)
	case l.moment.Valid() && !l.isNumber:
		return c.compareMoments(v, m, scalar{})
	case bothText:
		c.note("%v is no time, so it is compared letter by letter with %v. Write a time in that form.", l.scalar, v)
	}
	return asText, bothText
}

func (c *condition) isOrdered() bool { return c.operator[0] == '<' || c.operator[0] == '>' }

// compareMoments compares the moment of a value with the literal's. If one of the two was written as a number, that is epoch.
func (c *condition) compareMoments(v scalar, m units.Time, epoch scalar) (int, bool) {
	l := c.literal.moment
	switch {
	case !l.Valid():
		c.note(`the field has %v, and the unit of %v is not certain. Write a time in quotes.`, v, epoch)
		return 0, false
	case !m.Valid():
		c.note("the field has %v, whose unit is not certain. Compare it with a number.", v)
		return 0, false
	case m.HasDate != l.HasDate:
		return 0, false
	case m.HasClock && !l.HasClock && !c.isOrdered():
		c.note("a date stands for its midnight in UTC, and the field has %v. For a whole day, use >= and < the next day.", v)
	case m.HasZone && !l.HasZone:
		c.note("the time has no zone, so it is taken to be in UTC. For another zone, write it like 2026-12-01T00:00+01:00.")
	case l.HasZone && !m.HasZone:
		c.note("the field has %v without a zone, which is taken to be in UTC.", v)
	case epoch.kind != 0 && c.literal.isNumber:
		c.note("%v is taken for %s.", epoch, l.Format(time.RFC3339Nano))
	case epoch.kind != 0:
		c.note("the field's numbers are taken for times, such as %v for %s.", epoch, m.Format(time.RFC3339Nano))
	}
	return m.Compare(l.Time), true
}

func (c *condition) note(format string, args ...any) {
	if c.remark == "" {
		c.remark = fmt.Sprintf(format, args...)
	}
}

// mismatched notes a value whose type does not fit the condition. A null gives way to any other.
func (c *condition) mismatched(v scalar) {
	const onlyNull = "the field is null wherever it was found."
	switch {
	case c.compared || c.mismatch != "" && c.mismatch != onlyNull:
	case v.kind == jsondoc.Null:
		c.mismatch = onlyNull
	default:
		c.mismatch = fmt.Sprintf("the field has %v, which cannot be compared in this way. %s", v, c.remedyFor(v))
	}
}

func (c *condition) remedyFor(v scalar) string {
	switch {
	case v.kind == jsondoc.Array:
		return fmt.Sprintf("To test its elements, write %s[*].", c.field)
	case v.kind == jsondoc.Object:
		return "Name one of its fields."
	case c.operator == "contains":
		return "Use == or matches."
	case v.kind == jsondoc.String:
		return "Write a value like that one, in quotes."
	default:
		return "Write a value like that one, without quotes."
	}
}
