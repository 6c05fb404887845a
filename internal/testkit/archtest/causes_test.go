package archtest

import (
	"os/exec"
	"strings"
	"testing"
)

// A viewer may keep only the end of CI's output, so .ci/causes has to repeat the cause there, and not the nodes' logs.
func TestCIRepeatsTheCauseOfAFailure(t *testing.T) {
	if _, err := exec.LookPath("awk"); err != nil {
		t.Skip("only CI's scripts need awk")
	}
	logged := strings.Repeat("    time=2027-01-01T00:00:00Z level=INFO msg=noise\n", 50)
	passed := strings.Repeat("ok  \texample.org/noise\t0.1s\n", 50)
	for name, output := range map[string]string{
		"a test":       "--- FAIL: TestA (1s)\n" + logged + "    a_test.go:7: the cause\n" + logged + "FAIL\nFAIL\texample.org/a\t1s\n" + passed,
		"a subtest":    "--- FAIL: TestA (1s)\n    --- FAIL: TestA/b (1s)\n" + logged + "        a_test.go:7: the cause\nFAIL\n" + passed,
		"with -v":      "=== RUN   TestB\n    noise\n--- PASS: TestB\n=== RUN   TestA\n    a_test.go:7: the cause\n--- FAIL: TestA (1s)\n" + passed,
		"a timeout":    "panic: test timed out after 10m0s\n\trunning tests:\n\t\tthe cause (9m)\nFAIL\texample.org/a\t600s\n" + passed,
		"the compiler": "# example.org/a\na.go:1:1: the cause\nFAIL\texample.org/a [build failed]\n" + passed,
		"a check":      "FAIL java          produces\n     the cause\nnoise\n" + passed,
		"a program":    "a.go:1:1: the cause\nmake: *** [lint] Error 1\n",
	} {
		awk := exec.Command("awk", "-f", "../../../.ci/causes")
		awk.Stdin = strings.NewReader(output)
		got, err := awk.CombinedOutput()
		if err != nil || !strings.Contains(string(got), "the cause") || strings.Contains(string(got), "noise") {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
}
