package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestQuickStart starts the broker with the command that make run would use.
func TestQuickStart(t *testing.T) {
	t.Parallel()
	recipe, err := exec.CommandContext(t.Context(), "make", "-C", root, "--no-print-directory", "-n", "-o", "build", "run").Output()
	check(t, err)
	sh := newShell(t)
	sh.serve(regexp.MustCompile(`:\d+`).ReplaceAllString(strings.TrimPrefix(string(recipe), "./bin/"), ":0"))
	replay(t, "README.md", func(command string) (string, bool) {
		return sh.runAsShown(strings.ReplaceAll(command, "bin/gregor", "gregor"))
	})
}

func TestGettingStarted(t *testing.T) {
	t.Parallel()
	replay(t, "docs/getting-started.md", newShell(t).runAsShown)
}

func TestSecurityTranscript(t *testing.T) {
	sh := newShell(t)
	sh.prelude = securedPrelude
	port := sh.addr[strings.LastIndexByte(sh.addr, ':'):]
	replay(t, "docs/operations/security.md", func(command string) (string, bool) {
		if _, err := exec.LookPath("kcat"); err != nil && strings.HasPrefix(command, "kcat") {
			t.Logf("left out, because kcat is not installed (make compat installs it): %s", command)
			return "", false
		}
		return strings.ReplaceAll(sh.run(command), port, ":9093"), true
	})
}

// replay compares the output of each command in a page's transcript with what the page shows.
func replay(t *testing.T, name string, run func(command string) (output string, ran bool)) {
	t.Helper()
	transcript := strings.TrimPrefix(readCode(t, name, "console"), "$ ")
	transcript = strings.ReplaceAll(transcript, "\\\n", "")
	for step := range strings.SplitSeq(transcript, "\n$ ") {
		command, shown, _ := strings.Cut(step, "\n")
		if got, ran := run(command); ran && !matches(shown, got) {
			t.Errorf("$ %s\nprinted:\n%s\nbut the page shows:\n%s", command, got, shown)
		}
	}
}

func matches(shown, got string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(squeeze(shown)), `\.\.\.`, ".*")
	return regexp.MustCompile("^" + pattern + "$").MatchString(squeeze(got))
}

// squeeze removes the padding of columns, whose width depends on ports and ids.
func squeeze(output string) string {
	var lines []string
	for line := range strings.Lines(strings.TrimSpace(output)) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines, "\n")
}

// TestMakeTargets only looks the targets up, because one of them runs this test.
func TestMakeTargets(t *testing.T) {
	help, err := exec.CommandContext(t.Context(), "make", "-C", root, "help").Output()
	check(t, err)
	target := regexp.MustCompile(`(?m)^make (\S+)`)
	for _, name := range []string{"README.md", "CONTRIBUTING.md", "docs/getting-started.md"} {
		for _, m := range target.FindAllStringSubmatch(readCode(t, name, "sh"), -1) {
			if !strings.Contains("\n"+squeeze(string(help)), "\n"+m[1]+" ") {
				t.Errorf("%s shows %q, which make help does not list", name, m[0])
			}
		}
	}
}

func TestExampleConfiguration(t *testing.T) {
	sh := newShell(t)
	example := readCode(t, "docs/operations/configuration.md", "properties")
	check(t, os.WriteFile(filepath.Join(sh.dir, "server.properties"), []byte(example), 0o644))
	sh.run("gregor config check --strict server.properties")
	sh.run("gregor serve --config server.properties --data-dir data --set gregor.metrics.listener=127.0.0.1:0")
	sh.run("gregor health --wait")
}

func TestEmbeddingExample(t *testing.T) {
	const clause = "package orders\n"
	dir, args := t.TempDir(), []string{"-C", root, "test", "-vet=off", "-timeout", hangLimit.String()}
	examples := readCode(t, "docs/guides/testing.md", "go") + readCode(t, "docs/reference/embedding.md", "go")
	for i, code := range strings.Split(examples, clause)[1:] {
		file := filepath.Join(dir, "example"+strconv.Itoa(i)+"_test.go")
		check(t, os.WriteFile(file, []byte(clause+code), 0o644))
		args = append(args, file)
	}
	cmd := exec.CommandContext(t.Context(), "go", args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
