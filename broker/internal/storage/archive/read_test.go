package archive

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

// Replicas roll at different offsets. Any choice of their segments reads as the log does, and the rest is gaps.
func TestOverlapsAndGaps(t *testing.T) {
	for seed := range uint64(20) {
		disk, r := crashfs.New(), rand.New(rand.NewPCG(seed, 3))
		var committed []int64
		have := map[int64]bool{}
		for broker := range int32(3) {
			src := openLog(t, disk, fmt.Sprint("/t-", broker), 200+r.Int64N(400))
			committed = fill(t, src.Log, seed)
			for _, part := range rangesOf(t, src.Log) {
				if r.IntN(3) == 0 {
					store(t, newFolder(t, disk, broker, None), src, part)
					for offset := part.From; offset < part.Next; offset++ {
						have[offset] = true
					}
				}
			}
		}
		wanted := Range{r.Int64N(10), 15 + r.Int64N(30)}
		got := read(t, disk, wanted)
		want := slices.DeleteFunc(within(committed, wanted), func(offset int64) bool { return !have[offset] })
		if !slices.Equal(got.committed, want) || got.problems != nil {
			t.Fatalf("seed %d: read %v, want %v; problems %v", seed, got.committed, want, got.problems)
		}
		wanted = Range{max(wanted.From, got.From), min(wanted.Next, got.Next)}
		for offset := wanted.From; offset < wanted.Next; offset++ {
			inGap := slices.ContainsFunc(got.gaps, func(g Range) bool { return g.From <= offset && offset < g.Next })
			if inGap == have[offset] {
				t.Fatalf("seed %d: gaps %v are wrong about offset %d", seed, got.gaps, offset)
			}
		}
		found, err := Find(disk, []string{"/mnt"}, "t")
		must(t, err)
		if len(have) > 0 && !slices.Equal(found.Partitions[0].Gaps(wanted), got.gaps) {
			t.Fatalf("seed %d: listed gaps %v, read gaps %v", seed, found.Partitions[0].Gaps(wanted), got.gaps)
		}
	}
}

// Damage to any file is named, never brings aborted records back, and is made up for by another broker's copy.
func TestDamage(t *testing.T) {
	changes := map[string]func([]byte) []byte{
		"missing":   func([]byte) []byte { return nil },
		"empty":     func(b []byte) []byte { return b[:0] },
		"truncated": func(b []byte) []byte { return b[:len(b)/2] },
		"changed":   func(b []byte) []byte { copy(b[len(b)/2:], "\x00\"\x00\"\x7f\x7f\x7f\x7f"); return b },
	}
	src := openLog(t, crashfs.New(), "/t-0", 1<<20)
	committed, whole := fill(t, src.Log, 0), rangesOf(t, src.Log)[0]
	for name, change := range changes {
		for _, ext := range []string{logExt, zstdExt, abortedExt, manifestExt} {
			disk, compression := crashfs.New(), None
			if ext == zstdExt {
				compression = Zstd
			}
			file := store(t, newFolder(t, disk, 1, compression), src, whole)[0].path(ext)
			replaceFile(t, disk, file, change)
			found, err := Find(disk, []string{"/mnt"}, "")
			must(t, err)
			got := read(t, disk, everything())
			unfinished := ext == manifestExt && len(found.Unfinished) == 1
			named := unfinished || strings.Contains(fmt.Sprint(got.problems), file)
			if !named || !slices.Equal(got.committed, committed[:len(got.committed)]) {
				t.Errorf("%s %s: read %v, problems %v", name, ext, got.committed, got.problems)
			}
			store(t, newFolder(t, disk, 2, None), src, whole)
			if got := read(t, disk, everything()); !slices.Equal(got.committed, committed) || got.gaps != nil {
				t.Errorf("%s %s, with a copy: read %v, gaps %v", name, ext, got.committed, got.gaps)
			}
		}
	}
}

// A manifest that is still valid JSON could hide later segments, or bring aborted records back.
func TestChangedManifest(t *testing.T) {
	src := openLog(t, crashfs.New(), "/t-0", 1<<20)
	fill(t, src.Log, 0)
	for from, to := range map[string]string{
		`"next_offset": `: `"next_offset": 9`, `"aborted_transactions"`: `"aborted_transactionz"`,
	} {
		disk := crashfs.New()
		file := store(t, newFolder(t, disk, 1, None), src, rangesOf(t, src.Log)[0])[0].path(manifestExt)
		replaceFile(t, disk, file, func(b []byte) []byte { return bytes.Replace(b, []byte(from), []byte(to), 1) })
		if got := read(t, disk, everything()); got.committed != nil || !strings.Contains(fmt.Sprint(got.problems), file) {
			t.Errorf("with %s: read %v, problems %v", to, got.committed, got.problems)
		}
	}
}

// A folder that someone has copied segments to can have a name like that of another topic's partition.
func TestFolderOfAnyName(t *testing.T) {
	disk := crashfs.New()
	src := openLog(t, disk, "/t-0", 1<<20)
	fill(t, src.Log, 0)
	s := store(t, newFolder(t, disk, 1, None), src, rangesOf(t, src.Log)[0])[0]
	must(t, disk.Rename(s.dir, "/backup-2025"))
	found, err := Find(disk, []string{"/backup-2025"}, "t")
	if err != nil || len(found.Partitions) != 1 {
		t.Errorf("found %+v, error %v", found, err)
	}
}

// No content of the files makes a reader panic, and Verify accepts only what was archived.
func FuzzSegment(f *testing.F) {
	disk := crashfs.New()
	src := openLog(f, disk, "/t-0", 1<<20)
	fill(f, src.Log, 1)
	s := store(f, newFolder(f, disk, 1, None), src, rangesOf(f, src.Log)[0])[0]
	records, err := vfs.ReadFile(disk, s.Path(), 1<<20)
	must(f, err)
	manifest, err := vfs.ReadFile(disk, s.path(manifestExt), 1<<20)
	must(f, err)
	f.Add(records, manifest)
	f.Add(records, bytes.Replace(manifest, []byte("none"), []byte("zstd"), 1))
	f.Fuzz(func(t *testing.T, newRecords, newManifest []byte) {
		disk := disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.KeepAll())
		replaceFile(t, disk, s.Path(), func([]byte) []byte { return newRecords })
		replaceFile(t, disk, s.path(manifestExt), func([]byte) []byte { return newManifest })
		changed, err := load(disk, s.dir, 0)
		if err != nil || changed.Verify(t.Context()) != nil {
			return
		}
		if changed.Content == s.Content && changed.Compression == None && !bytes.HasPrefix(newRecords, records) {
			t.Error("changed records pass the verification")
		}
	})
}
