package log

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/log/vfs"
)

func TestKeptRecordsThroughAFifthCopyARebuildATrimAndAMove(t *testing.T) {
	const stamped = "179822258300%d-%020d"
	for _, c := range []struct {
		name                   string // the format of a copy's number and offset, before the extension
		ext                    string
		pruned, expires, moves bool
	}{
		{stamped, ".torn", true, true, false},
		{stamped, ".damaged", false, false, true},
		{stamped, ".unreplayed", false, false, true},
		{stamped, ".truncated", true, false, true},
		{"%020[2]d.log.%[1]d", ".cut", false, false, true},
		{"%020[2]d.log.%[1]d.before-9", ".cut", false, false, true},
		{"%020[2]d-%[1]d", ".unconfirmed", true, true, false},
	} {
		t.Run(c.ext, func(t *testing.T) {
			mem := newFS(t)
			o := options(mem)
			o.Config.SegmentBytes = 100
			l := mustOpen(t, o)
			defer l.Abandon()
			f := l.Follow(1)
			var want []string
			check := func(after string) {
				t.Helper()
				entries, err := mem.List(l.Dir())
				must(t, err)
				var got []string
				for _, e := range entries {
					if strings.HasSuffix(e.Name(), c.ext) {
						content, err := vfs.ReadFile(mem, filepath.Join(l.Dir(), e.Name()), 100)
						must(t, err)
						got = append(got, string(content))
					}
				}
				if !slices.Equal(got, want) {
					t.Fatalf("after %s, the partition has %q, want %q", after, got, want)
				}
			}
			add := func(offset int) {
				name := fmt.Sprintf(c.name, offset, offset) + c.ext
				must(t, writeFile(mem, filepath.Join(l.Dir(), name), []byte(name)))
				want = append(want, name)
			}

			for offset := range 5 {
				l.pruneKept(c.ext)
				add(offset)
			}
			if c.pruned {
				want = want[1:]
			}
			check("a fifth copy")

			r, err := f.Rebuild(0)
			must(t, err)
			mustFollow(t, r.Follower, leaders(t, 1, 0))
			mustFollow(t, r.Follower, leaders(t, 1, 3, 6))
			must(t, r.Install())
			r.Discard()
			check("a rebuild")

			must(t, errors.Join(f.SetHighWatermark(9), l.AdvanceStart(3)))
			if c.expires {
				want = want[2:] // those at offsets 3 and 4 stay
			}
			check("a trim")

			must(t, mem.MkdirAll(futureDir))
			move := l.NewMove(futureDir)
			must(t, move.Copy(t.Context()))
			add(5) // as by a truncation during the move
			must(t, move.Finish(t.Context(), neverSyncs(), promotion(mem)))
			if !c.moves {
				want = nil
			}
			check("a move")
		})
	}
}
