package decisions

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// decisionsMin is how many requests both authorizers decide. Changes and filters come on top.
const decisionsMin = 100_000

// RunAuthorizer has internal/security/acl and Kafka's StandardAuthorizer answer the same random cases. It
// needs no broker. The seeds are fixed, so that a difference comes again.
func RunAuthorizer(s *harness.Suite) {
	seeds := uint64(1)
	if s.Options.Long {
		seeds = 20
	}
	for seed := range seeds {
		cases := drawACLCases(seed, decisionsMin)
		s.Check(fmt.Sprintf("Kafka's authorizer answers %d cases of seed %d alike", len(cases), seed), func(c *harness.Check) {
			compareACLCases(c, cases, askKafkasAuthorizer(c, cases))
		})
		count := func(verb, answer string) (some, all int) {
			for _, one := range cases {
				if strings.HasPrefix(one.question, verb) {
					all++
					if one.answer == answer {
						some++
					}
				}
			}
			return some, all
		}
		for _, mix := range []struct {
			what, verb, answer     string
			percentMin, percentMax int
		}{
			{"requests for a resource are allowed", "may", "ALLOWED", 25, 75},
			{"requests for any of a type are allowed", "any", "ALLOWED", 25, 75},
			{"filters find nothing", "list", "[]", 10, 60},
			{"filters are invalid", "list", "invalid", 1, 20},
			{"ACLs are invalid", "add", "invalid", 1, 20},
		} {
			some, all := count(mix.verb, mix.answer)
			s.Check(fmt.Sprintf("%d of %d %s", some, all, mix.what), func(c *harness.Check) {
				if 100*some <= mix.percentMin*all || 100*some >= mix.percentMax*all {
					c.Failf("the cases show little unless that is between %d and %d %%", mix.percentMin, mix.percentMax)
				}
			})
		}
	}
}

func askKafkasAuthorizer(c *harness.Check, cases []aclCase) []string {
	classes, err := c.Tools.Kafka.Compile(c.Ctx, c.Tools.Place, filepath.Join(c.Tools.Sources, "authorizer"), "authorizer-classes")
	c.NoError(err)
	var questions strings.Builder
	for _, one := range cases {
		questions.WriteString(one.question + "\n")
	}
	// Java would ask the name service about a network that is misspelt.
	args := append(c.Tools.Kafka.Java("256m", classes), "-Djdk.net.hosts.file="+os.DevNull, "Decisions")
	out, err := command.Run(c.Ctx, command.Line{Name: "Decisions", Args: args, Stdin: questions.String()})
	c.NoError(err)
	answers := strings.Split(strings.TrimSuffix(out.Stdout, "\n"), "\n")
	if out.Code != 0 || len(answers) != len(cases) {
		c.Failf("%d answers, and the exit code %d: %s", len(answers), out.Code, out.Stderr)
	}
	return answers
}

// compareACLCases fails at the first difference, and prints the ACL changes that led to it.
func compareACLCases(c *harness.Check, cases []aclCase, kafkas []string) {
	var history []string
	for i, one := range cases {
		if one.answer != kafkas[i] {
			c.Failf("%q: Kafka says %s, chronik %s, after\n%s", one.question, kafkas[i], one.answer, checks.Text(history))
		}
		switch verb, _, _ := strings.Cut(one.question, "\t"); verb {
		case "begin":
			history = []string{one.question}
		case "add", "remove":
			history = append(history, one.question)
		}
	}
}
