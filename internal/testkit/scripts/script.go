package scripts

import (
	"errors"
	"fmt"
	"strings"
)

// indent begins each line of output in a script.
const indent = "    "

// Run runs the verbs of a script, and returns the script with today's output below each verb. So a script is right if Run returns it
// unchanged. It is an error if a verb makes no sense where it stands, or if an invariant breaks.
func Run(script string) (string, error) {
	var result strings.Builder
	c := new(cluster)
	for i, line := range strings.Split(strings.TrimRight(script, "\n"), "\n") {
		if strings.HasPrefix(line, indent) {
			continue
		}
		result.WriteString(line + "\n")
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		c.output = nil
		if err := errors.Join(c.do(words[0], words[1:]), c.broken); err != nil {
			return "", fmt.Errorf("line %d, %q: %w", i+1, line, err)
		}
		for _, printed := range c.output {
			result.WriteString(indent + printed + "\n")
		}
	}
	return result.String(), nil
}
