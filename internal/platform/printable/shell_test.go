package printable

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

var hardNames = []string{
	"", "orders", "two  words", "$(touch x)", "`touch x`", "$HOME", `"; touch x; "`, "'; touch x; '", "'$(touch x)'", `a\`, `\'; touch x #`,
	"a\ntouch x\n", "\x1b[2J\r\t7", "*", "?", "[a-z]", "{a,b}", "~", "#", "a>x", "a|b&", "!!", "=ls", "%s", "größe 漢", "\xff\xc3", nasty,
}

// arguments lets bash read a command, and returns what the program gets. The shell must create no file.
func arguments(t *testing.T, command string) []string {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	shell := exec.Command("bash", "-c", `program() { printf '%s\0' "$@"; }; `+command)
	shell.Dir = t.TempDir()
	out, err := shell.Output()
	require.NoError(t, err)
	if files, _ := os.ReadDir(shell.Dir); len(files) > 0 {
		t.Errorf("%s has created a file", command)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func TestAShellPassesEveryNameOnUnchanged(t *testing.T) {
	type named string
	for _, name := range hardNames {
		command := Command("program %s --accept group:%s -p %d", name, named(name), 3)
		if got, want := arguments(t, command), []string{name, "--accept", "group:" + name, "-p", "3"}; !slices.Equal(got, want) {
			t.Errorf("%s passes %q, want %q", command, got, want)
		}
		if Text(command) != command {
			t.Errorf("a terminal obeys %q", command)
		}
	}
}

func TestACommandThatIsCopiedFromALogRunsNothingElse(t *testing.T) {
	for _, name := range hardNames {
		logged := strconv.Quote(Command("program %s end", name))
		if got := arguments(t, logged[1:len(logged)-1]); len(got) != 2 {
			t.Errorf("%s passes %q", logged, got)
		}
	}
}

func TestCommands(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Command("chronik group seek %s --to %d", "a-b", -1), "chronik group seek a-b --to -1"},
		{Command("chronik group seek %s --topic %s", "-a b", "-t"), "chronik group seek --topic -t -- '-a b'"},
		{Command("chronik node replace %s NEW --yes", "--help"), "chronik node replace --yes -- --help NEW"},
		{Command("chronik topic delete %s", []string{"a", "-\n"}), `chronik topic delete -- a $'-\012'`},
		{Command("chronik promote dr --accept %s --yes", []string{"a b", "c"}), "chronik promote dr --accept 'a b' --accept c --yes"},
		{Command("chronik promote dr --accept %s --yes", []string{}), "chronik promote dr --yes"},
		{Command("chronik cluster elect --unclean -- %s", "t:0"), "chronik cluster elect --unclean t:0"},
		{Command("chronik cluster elect --unclean -- %s", "-t:0"), "chronik cluster elect --unclean -- -t:0"},
		{Command("chronik resume --groups %s --topics %s", List("a,b", `"`, "c"), List()), `chronik resume --groups '"a,b","""",c'`},
		{Command("%s", []string{"chronik", "-b", "a b"}), "chronik -b 'a b'"},
		{Command("chronik group delete %s", "billing\x00x"), `chronik group delete 'billing\x00x'`},
	} {
		if c.got != c.want {
			t.Errorf("got  %s\nwant %s", c.got, c.want)
		}
	}
}
