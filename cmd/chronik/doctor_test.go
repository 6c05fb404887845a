package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
)

// The commands that the doctor suggests are taken from its source, so that rare findings are covered too.
func TestTheDoctorsCommandsExist(t *testing.T) {
	server, err := buildServer()
	require.NoError(t, err)
	found := map[string]bool{}
	files, _ := filepath.Glob("../../internal/client/admin/doctor/*.go")
	for _, file := range slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, match := range regexp.MustCompile(`"(chronik(?:-server)? [^"]*[^" ])"`).FindAllStringSubmatch(string(source), -1) {
			found[match[1]] = true
		}
	}
	if len(found) < 20 {
		t.Errorf("only these were found: %v", found)
	}
	for command := range found {
		if err := checkCommand(server, strings.Fields(strings.NewReplacer("%s", "1", "%d", "1").Replace(command))); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}

// checkCommand checks a command's name, flags, number of arguments and settings, and runs nothing.
func checkCommand(server string, words []string) error {
	for _, word := range words {
		name, _, isSetting := strings.Cut(word, "=")
		_, ofTopics := settings.LookupTopic(name)
		_, ofGroups := settings.LookupGroup(name)
		if _, ofBrokers := settings.LookupBroker(name); isSetting && !ofTopics && !ofGroups && !ofBrokers {
			return fmt.Errorf("there is no setting %s", name)
		}
	}
	if words[0] == "chronik-server" {
		help, err := exec.Command(server, append(words[1:], "--help")...).CombinedOutput()
		if path, _, _ := strings.Cut(strings.Join(words, " "), " -"); !strings.Contains(string(help), path+" [") {
			return fmt.Errorf("this is not its help: %s", help)
		}
		return err
	}
	c, rest, err := newRoot(new(cli.Env)).Find(words[1:])
	if err != nil || !c.Runnable() {
		return errors.Join(errors.New("there is no such command"), err)
	}
	return errors.Join(c.ParseFlags(rest), c.ValidateArgs(c.Flags().Args()), c.ValidateRequiredFlags())
}
