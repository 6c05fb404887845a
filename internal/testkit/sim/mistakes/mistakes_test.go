package mistakes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

const moduleRoot = "../../../.."

// Whoever changes a line that a mistake replaces has to update the mistake too: each Right text must
// occur exactly once, and the result must parse.
func TestEveryMistakeCanBePlanted(t *testing.T) {
	for _, m := range Table() {
		if _, err := plant(moduleRoot, []Mistake{m}); err != nil {
			t.Error(err)
		}
	}
	if _, err := plant(moduleRoot, Table()); err != nil {
		t.Error(err)
	}
}

// Whoever renames or moves a test that finds a mistake has to update the mistake too.
func TestEveryNamedTestExists(t *testing.T) {
	for _, m := range Table() {
		if m.Test == "" {
			continue
		}
		files, err := filepath.Glob(filepath.Join(moduleRoot, m.Package, "*_test.go"))
		require.NoError(t, err)
		test, _, _ := strings.Cut(m.Test, "/") // Build.Find notices a subtest that is missing
		declaresTest := func(file string) bool {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			return strings.Contains(string(text), "\nfunc "+test+"(")
		}
		if !slices.ContainsFunc(files, declaresTest) {
			t.Errorf("%s: %s has no %s", m.Name, m.Package, m.Test)
		}
	}
}

func TestEveryMistakeHasANameAndSaysWhatItDoes(t *testing.T) {
	var names []string
	for _, m := range Table() {
		names = append(names, m.Name)
		if len(strings.Fields(m.What)) < 3 {
			t.Errorf("%s: %q says nothing", m.Name, m.What)
		}
		if len(m.Edits) == 0 {
			t.Errorf("%s changes nothing", m.Name)
		}
	}
	slices.Sort(names)
	if n := len(slices.Compact(slices.Clone(names))); n != len(names) {
		t.Errorf("%d names for %d mistakes", n, len(names))
	}
	_, known := ByName("vote-not-synced")
	if _, other := ByName("none-such"); !known || other {
		t.Error("ByName knows something else than the table")
	}
}

const sums = `package sums

func sum(a, b int) int {
	c := a + b
	return c
}

func count(n *int) {
	*n++
}
`

// plantedSums plants mistakes in a file with two functions.
func plantedSums(t *testing.T, table ...Mistake) (map[string][]byte, error) {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "sums.go"), []byte(sums), 0o600))
	return plant(root, table)
}

func TestAFunctionHasACopyForEachOfItsMistakes(t *testing.T) {
	files, err := plantedSums(t,
		simulated("minus", "subtracts", Edit{"sums.go", "a + b", "a - b"}),
		simulated("one-more", "adds one, and returns it",
			Edit{"sums.go", "c := a", "c := 1 + a"}, Edit{"sums.go", "return c", "return 0 + c"}),
		simulated("no-count", "counts nothing", Edit{"sums.go", "\t*n++\n", ""}))
	require.NoError(t, err)
	want := `package sums

func sum(a, b int) int {
if planted_minus {
	c := a - b
	return c
}

if planted_one_more {
	c := 1 + a + b
	return 0 + c
}

	c := a + b
	return c
}

func count(n *int) {
if planted_no_count {

return
}

	*n++
}
`
	if got := string(files["sums.go"]); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	got := string(files["planted_mistakes.go"])
	if !strings.Contains(got, `var planted_one_more = os.Getenv("CHRONIK_MISTAKE") == "one-more"`) {
		t.Errorf("the switch is\n%s", got)
	}
}

func TestWhatCannotBePlantedIsRefused(t *testing.T) {
	for _, c := range []struct {
		edits []Edit
		want  string
	}{
		{[]Edit{{"sums.go", "a * b", "a"}}, "there 0 times"},
		{[]Edit{{"sums.go", "func ", "a"}}, "there 2 times"},
		{[]Edit{{"sums.go", "package sums", "package sum"}}, "in no function"},
		{[]Edit{{"sums.go", "a + b", "a +"}}, "with its mistakes"},
		{[]Edit{{"sums.go", "a + b", "a"}, {"sums.go", "a + b", "b"}}, "after other edits"},
		{[]Edit{{"none.go", "a", "b"}}, "none.go"},
	} {
		if _, err := plantedSums(t, simulated("wrong", "does it wrong", c.edits...)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, want %q", c.edits[0].Right, err, c.want)
		}
	}
}

func TestATimeoutIsNoFailure(t *testing.T) {
	const began = "=== RUN   TestA\n"
	for _, c := range []struct {
		code   int
		output string
		want   ending
	}{
		{0, began + "--- PASS: TestA (0.01s)", passed},
		{1, began + "--- FAIL: TestA (0.01s)", failed},
		{2, began + "panic: deadlock: all goroutines in bubble are blocked", failed},
		{2, began + "panic: test timed out after 5s", timedOut},
		{1, began + "crash: the process has ended (EOF):\nSIGQUIT: quit\n--- FAIL: TestA (120.01s)", timedOut},
		{0, began + "--- SKIP: TestA (0.00s)", undecided},
		{2, "flag provided but not defined", undecided},
		{-1, began, undecided},
	} {
		if got := endingOf("TestA", c.code, c.output); got != c.want {
			t.Errorf("exit code %d, %q: the ending is %d, want %d", c.code, c.output, got, c.want)
		}
	}
}

func TestSeedsAreRememberedForTheMistakesThatExist(t *testing.T) {
	path := filepath.Join(t.TempDir(), "seeds.txt")
	require.NoError(t, os.WriteFile(path, []byte("none-such 3\nvote-not-synced 17\ngap-appended 1\nids-restored saved\n"), 0o600))
	s, err := readSeeds(path)
	require.NoError(t, err)
	require.NoError(t, s.Store("gap-appended", 5))
	s, err = readSeeds(path)
	require.NoError(t, err)
	if s.Of("none-such") != (Hint{}) || s.Of("vote-not-synced").Seed != 17 || s.Of("gap-appended").Seed != 5 || s.Of("ids-restored").Scenario != "saved" {
		t.Errorf("the file has %v", s.byName)
	}
}

// Whoever renames a scenario that finds a mistake has to update SeedsFile too.
func TestEveryRememberedScenarioExists(t *testing.T) {
	s, err := readSeeds(filepath.Join(moduleRoot, SeedsFile))
	require.NoError(t, err)
	for _, m := range Table() {
		if name := s.Of(m.Name).Scenario; name != "" {
			_, err := os.Stat(filepath.Join(moduleRoot, modelDir, "testdata", name+".scenario"))
			require.NoError(t, err)
		}
	}
}
