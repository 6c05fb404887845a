package differential

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/acl"
)

// scenarioFile is a file of scenarios.
type scenarioFile struct {
	name      string
	settings  []string // both brokers are restarted with them, for this file only
	scenarios []scenario
}

// scenario is requests that belong together, and are sent in order.
type scenario struct {
	name  string
	steps []step
}

// step is a request, and how it is sent.
type step struct {
	at      string // file and line
	answer  string // the name that later steps know its answer by
	topic   string // a topic that is made and waited for; then body is of it, and there is no api
	api     int16
	pinned  int      // the version, or -1: the scenario runs in all
	mutate  bool     // it is sent again with each of its fields made odd
	without []string // mutations that are left out, as a broker does not answer them
	later   bool     // its answer is waited for by a step that begins with "await"
	await   string
	until   string // FIELD=VALUE: each broker is asked again until it says so
	body    any
	users   []string      // each of them sends it in turn; the empty name needs no login
	acls    []acl.Binding // are made and waited for; then there is no api
}

// isRequest reports whether the step has an api.
func (s step) isRequest() bool { return s.topic == "" && s.await == "" && s.acls == nil }

// everyVersion reports whether the step is a request that is sent in each version.
func (s step) everyVersion() bool { return s.pinned < 0 && s.isRequest() }

// readScenarioFiles reads all scenarios of a directory.
func readScenarioFiles(dir string) ([]scenarioFile, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("there is no scenario in %s", dir)
	}
	var all []scenarioFile
	for _, file := range files {
		t, err := readScenarioFile(file)
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// readScenarioFile reads a file: "== NAME" begins a scenario, "#" a comment, and a line that begins
// with a blank goes on with the step before it. "as USERS" says who sends the rest of a scenario, and
// "start with NAME=VALUE…" before the first scenario gives the file brokers of its own.
func readScenarioFile(file string) (scenarioFile, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return scenarioFile{}, err
	}
	t := scenarioFile{name: strings.TrimSuffix(filepath.Base(file), ".txt")}
	folded := bytes.ReplaceAll(data, []byte("\n "), []byte("\x00"))
	number := 0
	var users []string
	for line := range strings.Lines(string(folded)) {
		number++
		at := fmt.Sprintf("%s:%d", filepath.Base(file), number)
		number += strings.Count(line, "\x00")
		line = strings.TrimSpace(strings.ReplaceAll(line, "\x00", " "))
		title, begins := strings.CutPrefix(line, "== ")
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case begins:
			t.scenarios, users = append(t.scenarios, scenario{name: title}), []string{""}
		case len(t.scenarios) == 0 && strings.HasPrefix(line, "start with "):
			t.settings = append(t.settings, strings.Fields(line)[2:]...)
		case len(t.scenarios) == 0:
			return t, fmt.Errorf("%s: a scenario begins with == and its name", at)
		case strings.HasPrefix(line, "as "):
			if users, err = parseUsers(line[len("as "):]); err != nil {
				return t, fmt.Errorf("%s: %w", at, err)
			}
		default:
			s, err := parseStep(line)
			if err != nil {
				return t, fmt.Errorf("%s: %w", at, err)
			}
			s.at, s.users = at, users
			last := &t.scenarios[len(t.scenarios)-1]
			last.steps = append(last.steps, s)
		}
	}
	return t, nil
}

// parseStep reads [NAME =] [odd [-FIELD=ODDITY]...] [later] [until FIELD=VALUE] API[/VERSION] {FIELDS},
// or await NAME, or topic @NAME {FIELDS}, or allow|deny RIGHT NAME...
func parseStep(line string) (s step, err error) {
	words, body, fields := strings.Cut(line, "{")
	s.pinned, s.body = -1, object{}
	if fields {
		if s.body, err = parseValue("{" + body); err != nil {
			return s, err
		}
	}
	if name, rest, named := strings.Cut(words, " = "); named {
		s.answer, words = strings.TrimSpace(name), rest
	}
	head := strings.Fields(words)
	for len(head) > 1 {
		leftOut, isLeftOut := strings.CutPrefix(head[0], "-")
		switch {
		case isLeftOut:
			s.without = append(s.without, leftOut)
		case head[0] == "odd":
			s.mutate = true
		case head[0] == "later":
			s.later = true
		case head[0] == "until" && strings.Contains(head[1], "="):
			s.until, head = head[1], head[1:]
		case head[0] == "await":
			s.await = head[1]
			return s, nil
		case head[0] == "allow" || head[0] == "deny":
			s.acls, err = parseRule(head)
			return s, err
		case head[0] == "topic":
			s.topic = head[1]
			return s, nil
		default:
			return s, fmt.Errorf("%q: a step is [NAME =] [odd|later|until FIELD=VALUE] API[/VERSION] {FIELDS}", words)
		}
		head = head[1:]
	}
	if len(head) == 0 {
		return s, errors.New("an API is missing")
	}
	name, version, pinned := strings.Cut(head[0], "/")
	if pinned {
		if s.pinned, err = strconv.Atoi(version); err != nil {
			return s, err
		}
	}
	s.api, err = apiNamed(name)
	return s, err
}

func apiNamed(name string) (int16, error) {
	for key := range int16(kmsg.MaxKey + 1) {
		if strings.EqualFold(kmsg.NameForKey(key), name) {
			return key, nil
		}
	}
	return 0, fmt.Errorf("kmsg has no API %q", name)
}
