package invariants

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestOnlyAListedThresholdIsSmall(t *testing.T) {
	t.Setenv(SmallThresholds, "first second")
	if got := Threshold("second", 100, 1); (got == 1) != Enabled {
		t.Errorf("a listed threshold is %d, and Enabled is %t", got, Enabled)
	}
	if got := Threshold("sec", 100, 1); got != 100 {
		t.Errorf("a threshold that is not listed is %d, want 100", got)
	}
}

func TestViolationEndsProgramDespiteRecover(t *testing.T) {
	const variable = "GREGOR_TEST_VIOLATION"
	if os.Getenv(variable) != "" {
		defer func() { _ = recover() }()
		Check(nil)
		Check(errors.New("the end goes back"))
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	output, err := child.CombinedOutput()
	if err == nil {
		t.Fatalf("the program went on:\n%s", output)
	}
	for _, want := range []string{"panic: invariant violated: the end goes back", t.Name()} {
		if !strings.Contains(string(output), want) {
			t.Errorf("%q is missing from:\n%s", want, output)
		}
	}
}
