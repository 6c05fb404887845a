package archtest

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/chronik/chronik/internal/testkit/require"
)

// load makes a tree of the files given as pairs of path and text.
func load(t testing.TB, pairs ...string) *Tree {
	t.Helper()
	fsys := fstest.MapFS{}
	for i := 0; i < len(pairs); i += 2 {
		fsys[pairs[i]] = &fstest.MapFile{Data: []byte(pairs[i+1])}
	}
	tree, err := Load(fsys)
	require.NoError(t, err)
	return tree
}

// finds ends the test unless the problems are exactly those wanted, each given as a part of
// its text.
func finds(t testing.TB, got []Problem, want ...string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("got %d problems %v, want %d", len(got), got, len(want))
	}
	for i := range want {
		if !strings.Contains(got[i].String(), want[i]) {
			t.Errorf("got %s, want %s", got[i], want[i])
		}
	}
}

func TestLoadSkipsWhatIsNotSource(t *testing.T) {
	tree := load(t, "a/a.go", "package a\n", "a/testdata/b.go", "not Go", ".cache/c.go", "not Go", "bin/d.go", "not Go",
		"x/node_modules/e.go", "not Go", "a/bin/f.go", "package bin\n")
	if len(tree.Go) != 2 {
		t.Errorf("%d Go files, want 2", len(tree.Go))
	}
}

func TestImportsPointDown(t *testing.T) {
	importing := func(paths ...string) string {
		return "package p\nimport _ \"" + strings.ReplaceAll(strings.Join(paths, "\"\nimport _ \""), "./", modulePath+"/") + "\"\n"
	}
	tree := load(t,
		"client/a.go", importing("./low/part", "./client/part", "log", "log/slog"),
		"high/a.go", importing("./low", "./side"),
		"high/a_test.go", importing("./client"),
		"low/a.go", importing("./high", "./low/part", "big/library"),
		"low/top/a.go", importing("./low", "./high"),
		"other/a.go", importing("os"),
		"side/a.go", importing("big/library/part", "big/libraryless"))
	limits := []Restriction{
		{Imports: []string{"big/library"}, Except: []string{"low"}, Why: "it is big"},
		{Imports: []string{modulePath + "/low"}, In: []string{"client"}, Why: "it is a client"},
	}
	finds(t, importsBy(tree, [][]string{{"low", "gone"}, {"high", "side"}, {"client", "low/top"}}, limits),
		"gone: is in the table",
		"low/part: it is a client",
		"client/a.go:4: imports log:",
		"side is not below high",
		"high is not below low",
		"other/a.go: package is not in the table",
		"side/a.go:2: imports big/library/part: it is big")
}

func TestPurePackagesDoNotAct(t *testing.T) {
	const acting = "package a\nimport \"os\"\nvar a = net.JoinHostPort(h, p)\nfunc f() {\nnet.Dial(a)\ngo f()\ntime.Now()\ntime.Unix(0, 0)\n}\n"
	tree := load(t, "pure/a.go", acting, "pure/a_test.go", acting, "pure/shell/a.go", acting)
	finds(t, purityOf(tree, []string{"pure", "gone"}), "gone: is listed", `a.go:2: "os" acts`, "5: net.Dial", "6: go acts", "7: time.Now")
}

func TestSideEffectsInIfHeadersAreFound(t *testing.T) {
	tree := load(t, "a.go", `package a
func f() {
	if n := g(); n > 0 {}
	if n, err = g(); err != nil {}
	if n = g(); err != nil {}
	if n += 2; n > 0 {}
	if s.n = g(); s.n > 0 {} else if done(); err != nil {}
}`)
	finds(t, IfHeaders(tree), "a.go:5", "a.go:6", "a.go:7", "a.go:7")
}

func TestTextInCommandsIsFound(t *testing.T) {
	tree := load(t, "internal/a.go", `package a
func f() {
	fmt.Sprintf("run chronik group delete %q", id)
	_ = "see chronik mirror status " + name
	fmt.Errorf("%w: run kafka-topics.sh --delete "+"--topic %[2]s", err, name)
	fmt.Sprintf("go on with --accept group:%s", id)
	printable.Command("chronik topic delete " + name)
	strings.ReplaceAll(word, "'", "'\\''")
	fmt.Sprintf("run %s", printable.Command("chronik group delete %s --topic %s", id, name))
	fmt.Sprintf("run chronik node drain %d, since %s is slow", id, disk)
	fmt.Sprintf("chronik does not serve %s", api)
}`)
	finds(t, PastedCommands(tree), "a.go:3", "a.go:4", "a.go:5", "a.go:6", "a.go:7", "a.go:8")
}

func TestPackagesSayWhatTheyAre(t *testing.T) {
	tree := load(t,
		"good/doc.go", "// Package good has a sentence that says what it is.\npackage good\n", "good/b.go", "package good\n",
		"short/a.go", "// Package short is short.\npackage short\n",
		"none/a.go", "package none\n",
		"other/a.go", "// Something else entirely, at some length, stands here.\npackage other\n",
		"cmd/a.go", "// Command cmd does a thing that takes words to say.\npackage main\n",
		"tests/a_test.go", "package tests\n")
	finds(t, PackageDocs(tree), "none/a.go", "other/a.go", "short/a.go")
}

func TestPackageNamesSaySomething(t *testing.T) {
	tree := load(t, "util/a.go", "package util\n", "record/a.go", "package record\n", "x/a.go", "package helpers\n")
	finds(t, PackageNames(tree), "util/a.go", "x/a.go")
}

func TestUnfinishedWorkIsFound(t *testing.T) {
	tree := load(t, "a.go", "package a\n// TODO: more\nvar s = \"TODO\" // fine\n/* a\nFIXME */\n", "README.md", "# Todo\nXXX here\n")
	finds(t, UnfinishedWork(tree), "a.go:2", "a.go:4", "README.md:2")
}

func TestSizesAreBounded(t *testing.T) {
	function := func(name string, lines int) string {
		return "func " + name + "() {\n" + strings.Repeat("\t_ = 0\n", lines-2) + "}\n"
	}
	tree := load(t,
		"a.go", "package a\ntype T struct{}\n"+function("short", 100)+function("long", 101),
		"b.go", "package a\n"+strings.Repeat("// x\n", 800),
		"c.go", "// Code generated by x. DO NOT EDIT.\npackage a\n"+strings.Repeat("// x\n", 900))
	finds(t, Sizes(tree), "a.go:103: long has 101 lines", "b.go: 801 lines")
}

func TestInitFunctionsAreFound(t *testing.T) {
	tree := load(t, "a.go", "package a\ntype T struct{}\nfunc (T) init() {}\nfunc init() {}\n")
	finds(t, InitFunctions(tree), "a.go:4")
}

func TestPackageStateIsFound(t *testing.T) {
	fine := `package a
var ErrX = errors.New("x")
var _ I = T{}
var table = [...]int{1, 2}
var names = map[int]string{1: "one"}
var pool = sync.Pool{New: nil}
var pools [3]sync.Pool
// version is set with -ldflags "-X main.version=…".
var version string
var once = sync.OnceValue(f)
//go:embed x
var file []byte
func f() { table := []int{}; table[0] = 1; names := 3; names++ }
`
	state := `package b
var count int
var seen = make(map[string]bool)
var lock = sync.Mutex{}
var level atomic.Int64
var list = []int{}
var byName = map[string]int{}
var total = 0
var conf = struct{ x int }{}
`
	writes := `package b
func f() {
	list = append(list, 1)
	delete(byName, "x")
	total++
	conf.x = 1
	list[0] = 2
}
`
	tree := load(t, "a/a.go", fine, "a/a_test.go", "package a\nvar count int\n", "b/a.go", state, "b/b.go", writes)
	finds(t, PackageState(tree), "b/a.go:2: package variable count starts empty", "b/a.go:3: package variable seen is made empty",
		"b/a.go:4: package variable lock is a sync.Mutex", "b/a.go:5: package variable level starts empty",
		"b/b.go:3: assigns to package variable list", "b/b.go:4: assigns to package variable byName", "b/b.go:5: assigns to package variable total",
		"b/b.go:6: assigns to package variable conf", "b/b.go:7: assigns to package variable list")
}

func TestSleepsAreFoundOutsideBubbles(t *testing.T) {
	text := `package a
func TestA(t *testing.T) {
	time.Sleep(1)
	synctest.Test(t, func(t *testing.T) { time.Sleep(1) })
}
`
	bubbles := "package a\nfunc TestB(t *testing.T) { synctest.Test(t, wait) }\nfunc wait(*testing.T) { time.Sleep(1) }\n"
	tree := load(t, "a_test.go", text+"func helper() { time.Sleep(1) }\n", "a.go", "package a\nfunc f() { time.Sleep(1) }\n", "b_test.go", bubbles)
	finds(t, Sleeps(tree), "a_test.go:3")

	tree = load(t, "a_test.go", `package a
func TestA(t *testing.T) { virtual(func() { time.Sleep(1) }) }
func TestB(t *testing.T) { plain(func() { time.Sleep(1) }) }
func plain(f func()) { time.Sleep(1) }
`, "b_test.go", "package a\nfunc virtual(f func()) { synctest.Test(t, f) }\n")
	finds(t, Sleeps(tree), "a_test.go:3", "a_test.go:4")
}

func TestSleepsAreFoundInEverySpelling(t *testing.T) {
	tree := load(t, "a_test.go", `package a
func TestA(t *testing.T) {
	<-time.After(1)
	<-time.NewTimer(1).C
	_ = retry.Sleep(ctx, 1)
	select { case <-time.After(1): }
	select { case <-done: <-time.After(1); default: }
	select { case <-done: case <-time.After(1): }
}`)
	finds(t, Sleeps(tree), "go:3", "go:4", "go:5", "go:6", "go:7")
}

func TestHelpersMaySleepIfOnlyBubblesReachThem(t *testing.T) {
	tree := load(t, "a_test.go", `package a
func shared() { time.Sleep(1) }
func (realDisk) Sync() { time.Sleep(1) }
func (realDisk) flush() { time.Sleep(1) }
func (log) pause() { time.Sleep(1) }
func TestLeak(t *testing.T) { both(func() { time.Sleep(1) }) }
func (virtualDisk) Sync() { time.Sleep(1) }
func advance() { time.Sleep(1); synctest.Wait() }
`, "b_test.go", `package a
type (realDisk struct{}; virtualDisk struct{})
func outer(f func()) { inner(f) }
func inner(f func()) { synctest.Test(t, f) }
func both(f func()) { inner(f); f() }
func TestReal(t *testing.T) { shared(); open(realDisk{}).pause(); steps = append(steps, advance) }
func TestVirtual(t *testing.T) { outer(func() { shared(); open(virtualDisk{}) }) }
`, "a.go", "package a\ntype log struct{ disk interface{ flush() } }\n")
	finds(t, Sleeps(tree), "a_test.go:2", "a_test.go:3", "a_test.go:4", "a_test.go:5", "a_test.go:6")
}

func TestOtherLaunchersAreFound(t *testing.T) {
	const text = "package a\nvar run *nodes.Process\nfunc f() { nodes.Program{}.Start(); tools.Program() }\n"
	tree := load(t, "cmd/a_test.go", text, "internal/tools/nodes/cluster/a.go", text, "test/a.go", text)
	finds(t, Launchers(tree), "cmd/a_test.go:3", "test/a.go:3")
}

func TestRawMirrorNotesAreFound(t *testing.T) {
	const text = "package a\nvar a = m.RawNotes[key]\nvar b = meta.NoteChange{RawKey: key}\nvar c = report.Notes\n"
	tree := load(t, "internal/mirror/a.go", text, "internal/mirror/a_test.go", text, "internal/mirror/note/a.go", text)
	finds(t, RawMirrorNotes(tree), "internal/mirror/a.go:2", "internal/mirror/a.go:3")
}

func TestClientNamesOutsideTheTableAreFound(t *testing.T) {
	const text = "package api\nvar a = id == \"kafkajs\"\nvar b = c.Software().Name\nvar c = isLibrdkafka\nvar d = \"upgrade sarama to 1.61\"\n"
	tree := load(t, "internal/node/api/a.go", text, "internal/node/api/a_test.go", text, habitsFile, text, "internal/tools/a.go", text)
	finds(t, ClientNames(tree), "api/a.go:2", "api/a.go:3", "api/a.go:4")
}

func TestFeaturesInTheGeneralCodeOfPartitionAreFound(t *testing.T) {
	const dir, mirror = partitionDir + "/", "package partition\nvar a = state.Mirror\n"
	finds(t, FeaturesInPartition(load(t,
		dir+"append.go", mirror, dir+"retention.go", "package partition\n\nfunc (p *Partition) hasRemoteOnly()\n",
		dir+"append_test.go", mirror, dir+"features.go", mirror, dir+"mirror_log.go", mirror, "internal/mirror/a.go", mirror,
		dir+"move_rate.go", "package partition\n// A mirror is named.\nvar a tokens.Bucket\n",
	)), "append.go:2: uses Mirror", "retention.go:3: uses hasRemoteOnly")

	var own []string
	for i := range featureFilesMax + 1 {
		own = append(own, fmt.Sprintf("%smirror_%d.go", dir, i), mirror)
	}
	finds(t, FeaturesInPartition(load(t, own[2:]...)))
	finds(t, FeaturesInPartition(load(t, own...)), "16 files name an optional feature, at most 15")
}

func TestLinksLeadSomewhere(t *testing.T) {
	text := "# A: the top\n[ok](docs/b.md) [ok](docs/b.md#some-heading) [out](https://example.com/x) [self](#a-the-top) [dir](docs)\n" +
		"[bad](docs/none.md) [bad](docs/b.md#none) [bad](#gone)\n```\n[code](nowhere.md)\n```\n"
	tree := load(t, "README.md", text, "docs/b.md", "## Some heading\n[up](../README.md) [bad](README.md)\n")
	finds(t, Links(tree), "README.md:3: link to docs/none.md", "README.md:3: link to docs/b.md#none", "README.md:3: link to #gone",
		"docs/b.md:2: link to README.md")
}

func TestProblemNamesItsPlace(t *testing.T) {
	if got := fmt.Sprint(Problem{Path: "a.go", Line: 3, What: "is wrong"}); got != "a.go:3: is wrong" {
		t.Error(got)
	}
}
