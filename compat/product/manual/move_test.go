package manual

import (
	"runtime"
	"strings"
	"testing"
)

func TestMovingABroker(t *testing.T) {
	t.Parallel()
	sh := newShell(t)
	sh.prelude = strings.Replace(prelude, "\t*)", "\trepair) \"$BINARY\" \"$@\" ;;\n\t*)", 1)
	sh.run("gregor serve --data-dir old")
	sh.run("echo a | gregor produce orders")
	sh.stop()
	steps := readCode(t, "docs/operations/data-directories.md#moving-a-broker", "sh")
	// A sync of the whole machine would wait for the files of all other tests.
	sh.run(strings.NewReplacer("/var/lib/gregor", "old", "/disk2/gregor", "new", "sync\n", "").Replace(steps))

	nextOffset := func(dir string) string {
		sh.run("gregor serve --data-dir " + dir)
		defer sh.stop()
		return sh.run("echo b | gregor produce orders; gregor consume orders --from -1 --to end --format json")
	}
	if record := nextOffset("new"); !strings.Contains(record, `"offset":1,`) {
		t.Errorf("after a move, the second record is %s", record)
	}
	sh.run("cp -a old restored")
	if record := nextOffset("restored"); runtime.GOOS == "linux" && !strings.Contains(record, `"offset":536870913,`) {
		t.Errorf("after a restore, the second record is %s", record)
	}
}
