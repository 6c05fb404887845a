package ecmaregexp

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/dlclark/regexp2/v2"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/testkit/require"
)

type example struct{ pattern, matching, other string }

var ecmaScript = []example{
	{`^\S+\s\S+$`, "first\u00a0last", "first\u0085last"},
	{`^\s+$`, "\ufeff\u2028\v\u3000", "\u200b"},
	{`^\d+$`, "09", "٣"},
	{`^\w+$`, "a_Z0", "é"},
	{`\bé`, "aé", " é"},
	{`a\B`, "ab", "aé"},
	{`^.$`, "😀", "\u2028"},
	{`^.+$`, "a\u0085", "a\r"},
	{`^a$`, "a", "a\n"},
	{`^[^]$`, "\n", ""},
	{`a[]|b`, "b", "a"},
	{`^\p{Lu}\p{Letter}+$`, "Zoë", "zoë"},
	{`^\p{Script=Greek}\P{L}$`, "α1", "a1"},
	{`^\u00e9\u{1F600}\ud83d\ude00\x41\cJ\0$`, "é😀😀A\n\x00", "é"},
	{`^[😀-😎]{2}$`, "😀😎", "😀"},
	{`^[a-z]{1,1024}$`, strings.Repeat("a", 1024), strings.Repeat("a", 1025)},
	{`^(ab){2,100000}$`, strings.Repeat("ab", 2000), "ab"},
	{`^(?=.*\d)(?=.*[A-Z])(?!.*\s).{8,}$`, "passWord1", "pass Word1"},
	{`(?<=\$\d+\.)\d\d(?<!00)`, "$12.50", "$12.00"},
	{`^(['"]).*\1$`, `"a"`, `"a'`},
	{`^(?<c>.)\k<c>$`, "éé", "ée"},
	{`^(?:(a)|b)+\1$`, "ab", "aba"},
	{`(?<=\1(ab))c`, "ababc", "bbabc"},
	{`^(?=(a+?))\1b`, "ab", "aab"},
	{`^(?:a*)*b$`, "aab", "aa"},
	{`^(?:a{2,3})+?$`, "aaaaa", "a"},
	{`(?<=^)a(?!^)(?=$)`, "a", "ba"},
	{`[a-z]+@`, "1 ab cd@", "ab @"},
	{`^[(?=][|)]$`, "=)", "a)"},
	// These are valid only without the flag u.
	{`^[\w-.]+\@\s{$`, "a-.@\u00a0{", "a,@ {"},
	{`^a\-b\_]$`, "a-b_]", "a-b_"},
}

var otherDialects = []example{
	{`^(?!_)[\p{L}\_]+\-\s$`, "é_-\u00a0", "_é- "},
	{`^\p{Greek}\pL$`, "αa", "aa"},
	{`^[[:alpha:]]+$`, "ab", "a]"},
	{`\A\Qa.(\E\x{e9}\z`, "a.(é", "ab(é"},
	{`(?i)^(é)\1$`, "Éé", "ée"},
	{`(?m)^b$`, "a\nb\nc", "ab"},
	{`^(?P<n>a)(?s).$`, "a\n", "a"},
	{`^[A-[]\pL$`, "[a", "aa"},
}

func matches(t interface{ Fatalf(string, ...any) }, pattern, text string) bool {
	re, err := Compile(pattern)
	if err != nil {
		t.Fatalf("%s: %v", pattern, err)
	}
	// This is far less than package jsonschema allows.
	m := Matcher{Steps: 1_000_000 + 12*len(text)}
	matched := m.Match(re, []byte(text))
	if m.Steps < 0 {
		t.Fatalf("%s takes too much for %.50q", pattern, text)
	}
	return matched
}

func TestExamples(t *testing.T) {
	for _, e := range slices.Concat(ecmaScript, otherDialects) {
		if !matches(t, e.pattern, e.matching) || matches(t, e.pattern, e.other) {
			t.Errorf("%s does not tell %.50q from %.50q", e.pattern, e.matching, e.other)
		}
	}
}

// expression draws one that has the groups 1 and 2.
var expression = rapid.Custom(func(t *rapid.T) string {
	pick := func(among string) string {
		return strings.Trim(rapid.SampledFrom(strings.Fields(among)).Draw(t, "part"), "_")
	}
	var draw func(depth int) string
	draw = func(depth int) (text string) {
		for range rapid.IntRange(1, 3).Draw(t, "terms") {
			switch kind := rapid.IntRange(0, 3+2*depth).Draw(t, "kind"); kind {
			case 0, 1, 2:
				text += pick(`a b é ab . [ab] [^a] \w \s \1 \2`) + pick(`_ _ _ * + ? *? +? ?? {2} {2,3} {0,2}?`)
			case 3:
				text += pick(`| | ^ $ \b \B`)
			case 4:
				text += pick(`(?= (?! (?<= (?<!`) + draw(depth-1) + ")"
			default:
				text += pick(`( (?:`) + draw(depth-1) + ")" + pick(`_ _ * + ? *? +? {2} {1,2} {2,}?`)
			}
		}
		return text
	}
	return pick(`_ ^`) + draw(2) + "(" + draw(0) + "|)(b?)" + pick(`_ $`)
})

// expressions is how many are tried. Their seeds are fixed, since a few others take more steps than a test allows.
const expressions = 500

var texts = []string{"", "a", "b", "é", "aa", "ab", "ba", "a b", "abb", "aab", "éaé", "abab", "aaaaa", "bé ab"}

func TestTheLibrarysMatcherAgrees(t *testing.T) {
	for seed := range expressions {
		pattern := expression.Example(seed)
		theirs := regexp2.MustCompile(pattern, regexp2.ECMAScript|regexp2.Unicode)
		for _, text := range texts {
			if want, err := theirs.MatchString(text); err != nil || matches(t, pattern, text) != want {
				t.Errorf("for %s and %q the library says %v, %v", pattern, text, want, err)
			}
		}
	}
}

func TestNodeAgrees(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("node is not installed")
	}
	var cases [][2]string
	for _, e := range ecmaScript {
		cases = append(cases, [2]string{e.pattern, e.matching}, [2]string{e.pattern, e.other})
	}
	for seed := range expressions {
		pattern := expression.Example(seed)
		for _, text := range texts {
			cases = append(cases, [2]string{pattern, text})
		}
	}
	input, err := json.Marshal(cases)
	require.NoError(t, err)
	node := exec.CommandContext(t.Context(), "node", "-e", `
		const compile = p => { try { return new RegExp(p, "u") } catch { return new RegExp(p) } }
		console.log(JSON.stringify(JSON.parse(require("fs").readFileSync(0, "utf8")).map(([p, text]) => compile(p).test(text))))`)
	node.Stdin = strings.NewReader(string(input))
	output, err := node.Output()
	require.NoError(t, err)
	var want []bool
	require.NoError(t, json.Unmarshal(output, &want))
	for i, c := range cases {
		if matches(t, c[0], c[1]) != want[i] {
			t.Errorf("for %s and %.50q node says %v", c[0], c[1], want[i])
		}
	}
}

func TestLongTextsTakeFewSteps(t *testing.T) {
	text := strings.Repeat("abcd", 1<<18)
	for pattern, want := range map[string]bool{
		`^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$`: true,
		`^([^"\\]|\\.)*$`: true, `^((?!secret).)*$`: true, `.*@.*`: false, `[a-z]+\d`: false, `\S$`: true,
	} {
		if matches(t, pattern, text) != want {
			t.Errorf("%s: want %v", pattern, want)
		}
	}
}

func TestMatchingIsBounded(t *testing.T) {
	for pattern, steps := range map[string]int{
		`^(a|aa)+$`: 1e6, `^(a*)*\1$`: 1e6, `(?=(a+a+)+b)`: 1e6, `(?<=b(a|aa)+)!`: 1e6,
		`^(?:a?b?){2000000000}$`: 1e15, // it is stopped for its memory
	} {
		re, err := Compile(pattern)
		require.NoError(t, err)
		if m := (Matcher{Steps: steps}); m.Match(re, []byte(strings.Repeat("a", 100)+"!")) || m.Steps >= 0 {
			t.Errorf("%s leaves %d steps", pattern, m.Steps)
		}
	}
}

// The library would optimize each of these for minutes or longer.
func TestCompilingIsBounded(t *testing.T) {
	nested := strings.Repeat("(a|", 45) + "b" + strings.Repeat(")", 45)
	for _, pattern := range []string{
		nested, "(?=" + nested + ")", `\p{Greek}|` + nested, "(?<=" + strings.Repeat("(", 45) + "b" + strings.Repeat("|a)", 46),
		strings.Repeat(`\p{Lu}*\p{Ll}*`, 140) + strings.Repeat(`[\u{40000}-\u{9ffff}]*[\u{a0000}-\u{dffff}]*`, 45) + "a",
	} {
		if !matches(t, pattern, "a") {
			t.Errorf("%s does not match", pattern)
		}
	}
}

func TestWhatCannotBeCompiled(t *testing.T) {
	for pattern, want := range map[string]string{
		`(a`: "parentheses", `a)(b`: "parentheses", `a\`: "not valid", `[b-a]`: "not valid", `*a`: "not valid", `\p{Nothing}`: "not valid",
		`\h`: `no \h`, `\Ga`: `no \G`, `(?>a)`: "construct", `(?x) a`: "construct", `(?n:^)a`: "construct", `(a)(?(1)b|c)`: "construct", `(a|b)++`: "not valid",
		`(?=a)\p{Greek}`:                                    "not valid",
		strings.Repeat("a", 4097):                           "4096 bytes",
		strings.Repeat("(?=", 51) + strings.Repeat(")", 51): "50 groups",
	} {
		if _, err := Compile(pattern); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.50s: got %v, want %q", pattern, err, want)
		}
	}
}

func FuzzRegexp(f *testing.F) {
	for _, e := range slices.Concat(ecmaScript, otherDialects) {
		f.Add(e.pattern, e.matching)
	}
	f.Fuzz(func(_ *testing.T, pattern, text string) {
		if re, err := Compile(pattern); err == nil {
			m := Matcher{Steps: 100_000}
			m.Match(re, []byte(strings.ToValidUTF8(text, "")))
			m.Match(re, re.Example())
		}
	})
}
