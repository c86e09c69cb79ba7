package command_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/log/batch"
)

// twoRecords returns a compressed batch or message set.
func twoRecords(t *testing.T, offset int64, magic int8) []byte {
	var builder batch.Builder
	builder.Reset(batch.Options{BaseOffset: offset, Codec: batch.Gzip})
	builder.Append(1000, nil, []byte("\x1b\xff"))
	builder.Append(1000, []byte("k"), nil)
	data, err := builder.Finish(nil)
	if err == nil && magic < 2 {
		data, err = new(batch.Downgrader).Set(nil, data, batch.SetOptions{Magic: magic, Codec: batch.Gzip})
	}
	clitest.Check(t, err)
	return data
}

func put(t *testing.T, dir string, base int64, batches ...[]byte) string {
	path := filepath.Join(dir, fmt.Sprintf("%020d.log", base))
	clitest.Check(t, os.MkdirAll(dir, 0o700))
	clitest.Check(t, os.WriteFile(path, slices.Concat(batches...), 0o400))
	return path
}

func contains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestLogDumpAllFormats(t *testing.T) {
	c := clitest.Command{T: t, Build: logfiles.Command}
	marker := batch.AppendMarker(nil, batch.Producer{ID: 7}, 1000, 0, true)
	batch.Stamp(marker, 6, 0)
	file := put(t, t.TempDir(), 0, twoRecords(t, 0, 0), twoRecords(t, 2, 1), twoRecords(t, 4, 2), marker)
	contains(t, c.Output("dump", file, "--records"), "offsets=0-1 records=2", "offsets=2-3", "magic=1 compression=gzip",
		`offset=0 time=none key=null value="\x1b\xff"`, `offset=5 time=1970-01-01T00:00:01.000Z key="k" value=null`,
		"producer=7", "control=commit")
	contains(t, c.Output("dump", file, "--format=json"), `"base_offset":2,"last_offset":3,"records":2,"magic":1`)
	records := c.Output("dump", file, "--format=json", "--records")
	contains(t, records, `{"offset":2,"timestamp":1000,"key":null,"value_base64":"G/8=","headers":[]}`)
	if n := strings.Count(records, "\n"); n != 6 {
		t.Errorf("got %d lines, want 6 without the marker", n)
	}
}

func TestLogDamageIsLocated(t *testing.T) {
	c := clitest.Command{T: t, Build: logfiles.Command}
	for magic := range int8(3) {
		good, second := twoRecords(t, 0, magic), twoRecords(t, 2, magic)
		flipped := slices.Clone(second)
		flipped[len(flipped)-1] ^= 1
		for cause, bad := range map[string][]byte{
			"crc": flipped, "cut off": second[:len(second)-1], "requires 2": good, "size 0": make([]byte, 100),
		} {
			dir := t.TempDir()
			file := put(t, filepath.Join(dir, "t-0"), 0, good, bad)
			put(t, filepath.Join(dir, "t-0"), 4, twoRecords(t, 4, magic))
			out, _, err := c.Run("verify", dir)
			contains(t, fmt.Sprint(out, err), fmt.Sprintf("%s: at byte %d ", file, len(good)), cause,
				"4 intact records", "1 segment failed")
			out, _, err = c.Run("dump", dir)
			contains(t, fmt.Sprint(out, err), "offsets=4-5", fmt.Sprintf("%s is damaged at byte %d:", file, len(good)))
		}
	}
}

func TestLogVerifyDirectories(t *testing.T) {
	c := clitest.Command{T: t, Build: logfiles.Command}
	dir, otherDisk := t.TempDir(), t.TempDir()
	c.Fails("has no segments", "verify", dir)
	file := put(t, filepath.Join(dir, "t-0"), 0, twoRecords(t, 0, 2))
	put(t, otherDisk, 0, twoRecords(t, 0, 2))
	clitest.Check(t, os.Symlink(otherDisk, filepath.Join(dir, "t-1")))
	index := strings.TrimSuffix(file, "log") + "index"
	clitest.Check(t, os.WriteFile(index, []byte("index"), 0o400))
	c.Fails("is not a segment", "verify", index)

	for _, c.Terminal = range []bool{true, false} {
		out, bar, err := c.Run("verify", dir, "--format=json")
		contains(t, out, `"batches":2,"records":4,"problems":[]`)
		if err != nil || (bar != "") != c.Terminal {
			t.Errorf("terminal %v: got %v and the bar %q", c.Terminal, err, bar)
		}
	}
	put(t, otherDisk, 1, twoRecords(t, 1, 2)) // overlaps its predecessor
	c.Fails("1 segment failed", "verify", dir)
}
