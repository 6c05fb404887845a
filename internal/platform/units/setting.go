package units

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Remove converts a duration or a size to a number in the unit that a setting's name implies. It goes by the name, since the
// cluster may have settings that this program does not know. Other values are left to the broker.
func Remove(name, value string) (string, error) {
	text := strings.TrimSpace(value)
	if _, err := strconv.ParseFloat(text, 64); err == nil || text == "" || text[0] < '0' || text[0] > '9' {
		return value, nil
	}
	last := name[strings.LastIndexByte(name, '.')+1:]
	if unit, ok := map[string]time.Duration{
		"ms": time.Millisecond, "seconds": time.Second, "minutes": time.Minute, "hours": time.Hour,
	}[last]; ok {
		d, err := ParseDuration(text)
		if err == nil && d%unit != 0 {
			err = fmt.Errorf("%s is not a whole number of %s", text, last)
		}
		return strconv.FormatInt(int64(d/unit), 10), err
	}
	if slices.ContainsFunc([]string{".bytes", ".bytes.per.second", "_byte_rate", ".throttled.rate", ".buffer.size", ".receive.size"},
		func(end string) bool { return strings.HasSuffix(name, end) }) {
		n, err := ParseBytes(text)
		return strconv.FormatInt(n, 10), err
	}
	return value, nil
}
