package stress

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestNightlyRunsEveryPartAfterAFailure(t *testing.T) {
	dir := t.TempDir()
	const fakeMake = "#!/bin/sh\necho \"make $* with the seed $TEST_SEED\"\n[ \"$1\" != compat-long ]\n"
	if err := os.WriteFile(filepath.Join(dir, "make"), []byte(fakeMake), 0o700); err != nil {
		t.Fatal(err)
	}
	run := exec.CommandContext(t.Context(), "../../../.ci/run", "nightly")
	run.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "NEWEST_GO=1.27.3"}
	output, err := run.CombinedOutput()
	if err == nil {
		t.Errorf("nightly has passed, though a part has failed:\n%s", output)
	}
	if !regexp.MustCompile(`make fuzz with the seed \d{13}\n`).Match(output) {
		t.Errorf("the fuzzers have not run with the seed of the day:\n%s", output)
	}

	_, times, _ := strings.Cut(string(output), "=== times\n")
	var parts []string
	for _, line := range regexp.MustCompile(`(?m)^(\S+) +(ok|FAILED) `).FindAllStringSubmatch(times, -1) {
		stage, failed := line[1], line[2] == "FAILED"
		if failed != (stage == "long") {
			t.Errorf("the stage %s has the wrong result:\n%s", stage, times)
		}
		parts = append(parts, strconv.Quote(stage))
	}

	// The workflow lists the parts too, because each is a job.
	workflow, err := os.ReadFile("../../../.github/workflows/ci.yml")
	if err != nil {
		t.Fatal(err)
	}
	if jobs := "[" + strings.Join(parts, ", ") + "]"; !strings.Contains(string(workflow), jobs) {
		t.Errorf("the parts that ran are %s, but the workflow has no such list of jobs", jobs)
	}
}
