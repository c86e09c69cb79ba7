package log

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/producer"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

// retrier is an idempotent producer that remembers its batches.
type retrier struct {
	sent [][]byte
	at   []int64
}

// write appends n batches of two records. Each is followed by records of others, more than the first step of a search
// reads, so that no two lie in one segment.
func (r *retrier) write(t *testing.T, l *Log, first int32, n int) {
	t.Helper()
	for range n {
		p := &batch.Producer{ID: 9, Epoch: 2, Sequence: batch.AddSequence(first, 2*int32(len(r.sent)))}
		b := batchOf(t, 2, 10, 1000, batch.Options{Producer: p})
		r.sent, r.at = append(r.sent, slices.Clone(b)), append(r.at, mustAppend(t, l, b).BaseOffset)
		for range 3 {
			mustAppend(t, l, batchOf(t, firstSearchStep/2, 1, 1000, batch.Options{}))
		}
	}
}

// retry checks that the last five batches are duplicates, and that the one before them is rejected as in Kafka.
func (r *retrier) retry(t *testing.T, l *Log) {
	t.Helper()
	end := l.EndOffset()
	for i := len(r.sent) - 5; i < len(r.sent); i++ {
		if a, err := appendTo(l, r.sent[i], 0); err != nil || !a.Duplicate || a.BaseOffset != r.at[i] {
			t.Errorf("retry of batch %d: %+v, %v, want a duplicate at %d", i, a, err, r.at[i])
		}
	}
	if _, err := appendTo(l, r.sent[len(r.sent)-6], 0); !errors.Is(err, producer.ErrOutOfOrder) {
		t.Errorf("retry of the sixth last batch: %v", err)
	}
	if l.EndOffset() != end {
		t.Errorf("retries moved the end from %d to %d", end, l.EndOffset())
	}
}

func batchesFiles(t *testing.T, fsys vfs.FS, dir string) (paths []string) {
	t.Helper()
	entries, err := fsys.List(dir)
	must(t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), batchesExt) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

func TestRetriesAfterRestart(t *testing.T) {
	const moved = "/data/moved-0"
	// What happens to the open log before it stops.
	befores := map[string]func(*testing.T, *Log, *Options, *retrier){
		"nothing": func(*testing.T, *Log, *Options, *retrier) {},
		"truncation": func(t *testing.T, l *Log, _ *Options, r *retrier) {
			must(t, l.TruncateTo(r.at[6]))
			r.sent = r.sent[:6]
			r.retry(t, l)
		},
		"retention": func(t *testing.T, l *Log, _ *Options, r *retrier) {
			must(t, l.MoveStart(r.at[7]))
			must(t, l.DeleteBelowStart())
			if first := (*l.list.Load())[0].base; first <= r.at[6] {
				t.Fatalf("the first segment begins at %d, so the batch at %d is still there", first, r.at[6])
			}
		},
		"move": func(t *testing.T, l *Log, o *Options, r *retrier) {
			must(t, errors.Join(o.FS.MkdirAll(moved), o.FS.SyncDir("/data")))
			must(t, l.NewMove(moved).Finish(context.Background(), Committer{}, func() (string, error) { return moved, nil }))
			o.Dir = moved
			r.retry(t, l)
			if got, want := batchesFiles(t, o.FS, moved), batchesFiles(t, o.FS, testDir); len(got) != len(want) {
				t.Errorf("the move copied %v of %v", got, want)
			}
		},
	}
	// What happens to the .batches files while the log is closed.
	hints := map[string]func(vfs.FS, string) error{
		"kept":    func(vfs.FS, string) error { return nil },
		"missing": vfs.FS.Remove,
		"damaged": func(fsys vfs.FS, path string) error { return writeFile(fsys, path, make([]byte, 100)) },
	}
	for before, change := range befores {
		for hint, alter := range hints {
			if before == "retention" && hint != "kept" {
				continue // nothing tells of the deleted batches
			}
			for _, stop := range shorttest.Pick([]string{"clean", "kill", "fast boot", "power cut"}, []string{"kill"}) {
				t.Run(before+"/"+hint+"/"+stop, func(t *testing.T) {
					fsys := newFS(t)
					o := options(fsys)
					o.Config.SegmentBytes = 12_000
					l, r := mustOpen(t, o), &retrier{}
					r.write(t, l, 1<<31-10, 8) // the sequence wraps within the last five
					must(t, l.Flush())
					change(t, l, &o, r)
					must(t, l.Flush())
					o = reopened(o, l, stop == "clean")
					o.FastBoot = stop == "fast boot"
					switch stop {
					case "clean":
						must(t, l.Close())
					case "power cut":
						o.FS = fsys.CrashClone(rng(1), crashfs.LoseAll())
					}
					l.Abandon()
					for _, path := range batchesFiles(t, o.FS, o.Dir) {
						must(t, alter(o.FS, path))
					}
					l = mustOpen(t, o)
					defer l.Abandon()
					r.retry(t, l)
				})
			}
		}
	}
}

// A producer that the log did not know may begin at any sequence. The batches before that one were never written.
func TestUnwrittenBatchIsNoDuplicate(t *testing.T) {
	o := options(newFS(t))
	l, r := mustOpen(t, o), &retrier{}
	r.write(t, l, 2, 2)
	must(t, l.Close())
	l = mustOpen(t, reopened(o, l, true))
	defer l.Abandon()
	unwritten := producer.Batch{ProducerID: 9, Epoch: 2, LastDelta: 1}
	b := batchOf(t, 2, 10, 1000, batch.Options{Producer: &batch.Producer{ID: 9, Epoch: 2}})
	if a, err := appendTo(l, b, 0); !errors.Is(err, producer.ErrOutOfOrder) {
		t.Errorf("got %+v, %v, want ErrOutOfOrder", a, err)
	}
	if _, again := l.producers.Missing(unwritten); again {
		t.Error("the next retry would search the log again")
	}
}

// A disk that fails its writes costs the manifest and the sync points, and then only the .batches files show that Kafka
// has not compacted the log. If the hole stayed, a retry of its records would be acknowledged as a duplicate.
func TestBatchesFileShowsThatAHoleIsNotFromCompaction(t *testing.T) {
	for name, c := range map[string]struct{ byKafka, hasRecoveryPoint, wantCut bool }{
		"written by gregor":          {hasRecoveryPoint: true, wantCut: true},
		"written by Kafka":           {hasRecoveryPoint: true, byKafka: true},
		"moved without a checkpoint": {},
	} {
		t.Run(name, func(t *testing.T) {
			o := options(newFS(t))
			o.Config = Config{SegmentBytes: 12_000, Compacted: true}
			l, r := mustOpen(t, o), &retrier{}
			r.write(t, l, 0, 3)
			hole, want := l.SegmentIDs()[1].Base(), l.EndOffset()
			l.Abandon()
			must(t, writeFile(o.FS, filepath.Join(testDir, fileName(hole, logExt)), nil))
			if c.byKafka {
				for _, path := range batchesFiles(t, o.FS, testDir) {
					must(t, o.FS.Remove(path))
				}
			}
			if c.hasRecoveryPoint {
				o.RecoveryPoint = hole
			}
			if c.wantCut {
				want = hole
			}
			l = mustOpen(t, o)
			defer l.Abandon()
			if l.EndOffset() != want {
				t.Errorf("the log ends at %d, want %d", l.EndOffset(), want)
			}
		})
	}
}

// Kafka ignores .batches files, so it may replace or delete their snapshots.
func TestStaleBatchesFile(t *testing.T) {
	o := options(newFS(t))
	l, r := mustOpen(t, o), &retrier{}
	r.write(t, l, 0, 6)
	must(t, l.Close())
	path := filepath.Join(testDir, fileName(l.EndOffset(), batchesExt))
	stale := l.producers.Batches()
	for i := range stale {
		stale[i].LastOffset++
		stale[i].CoordinatorEpoch = l.epochBefore(l.EndOffset())
	}
	must(t, writeFile(o.FS, path, producer.EncodeEntries(nil, stale)))
	must(t, writeFile(o.FS, filepath.Join(testDir, fileName(7, batchesExt)), nil))
	l = mustOpen(t, reopened(o, l, true))
	defer l.Abandon()
	r.retry(t, l)
	if got := batchesFiles(t, o.FS, testDir); !slices.Equal(got, []string{path}) {
		t.Errorf("files after the start: %v", got)
	}
}

// Kafka has truncated the log, and a new leader has accepted the same batches in another order. The snapshot is the
// same.
func TestBatchesFileOfATruncatedLog(t *testing.T) {
	numbered := func(seq int32) []byte {
		return batchOf(t, 1, 10, 1000, batch.Options{Producer: &batch.Producer{ID: 9, Sequence: seq}})
	}
	other := func() []byte { return batchOf(t, 1, 10, 1000, batch.Options{}) }
	write := func(epoch int32, batches ...[]byte) Options {
		o := options(newFS(t))
		l := mustOpen(t, o)
		for _, b := range batches {
			_, err := appendTo(l, b, epoch)
			must(t, err)
		}
		must(t, l.Close())
		return reopened(o, l, true)
	}
	old := write(0, numbered(0), numbered(1), other(), numbered(2))
	o := write(1, numbered(0), other(), numbered(1), numbered(2))
	path := filepath.Join(testDir, fileName(4, batchesExt))
	stale, err := vfs.ReadFile(old.FS, path, maxSnapshotFile)
	must(t, err)
	must(t, writeFile(o.FS, path, stale))
	l := mustOpen(t, o)
	defer l.Abandon()
	if a, err := appendTo(l, numbered(1), 1); err != nil || !a.Duplicate || a.BaseOffset != 2 {
		t.Errorf("the retry got %+v, %v, want a duplicate at 2", a, err)
	}
}

// TestWindowsAfterCleanStop: a leader stops while its followers lack its last batches. Their producer has had no
// acknowledgement, and sends them again when the broker is back.
func TestWindowsAfterCleanStop(t *testing.T) {
	o := options(newFS(t))
	o.Replicated = true
	l := mustOpen(t, o)
	numbered := func(seq int32) []byte {
		return batchOf(t, 1, 300, 1000, batch.Options{Producer: &batch.Producer{ID: 9, Epoch: 2, Sequence: seq}})
	}
	must(t, l.Lead(0, 0))
	for seq := range int32(5) {
		mustAppend(t, l, numbered(seq))
	}
	must(t, l.Close())
	l = mustOpen(t, reopened(o, l, true))
	defer l.Abandon()
	must(t, l.Lead(1, 0))
	for seq := range int32(5) {
		if a := mustAppend(t, l, numbered(seq)); !a.Duplicate || a.BaseOffset != int64(seq) {
			t.Errorf("batch %d again: %+v, want a duplicate", seq, a)
		}
	}
}

// A replica that is rebuilt knows only what the leader's log holds, and all but the newest records here are superseded.
func TestRetriesAtReplicaOfCompactedLog(t *testing.T) {
	o := options(newFS(t))
	o.Config = Config{SegmentBytes: 12_000, Compacted: true}
	leader, r := mustOpen(t, o), &retrier{}
	defer leader.Abandon()
	r.write(t, leader, 0, 8)
	must(t, leader.Flush())
	limits := compact.Limits{Bytes: 1 << 20, Load: 0.9}
	_, err := leader.Clean(t.Context(), CleanOptions{Bound: leader.RecoveryPoint(), Index: limits})
	must(t, err)

	o.FS = newFS(t)
	replica := mustOpen(t, o)
	defer replica.Abandon()
	follower := replica.Follow(0)
	for _, b := range readAll(t, leader, 0, ToLogEnd) {
		h, err := batch.ReadHeader(b)
		must(t, err)
		if h.ProducerID >= 0 && (h.Count > 0 || h.BaseOffset < r.at[3]) {
			t.Errorf("compaction left the batch at %d with %d records", h.BaseOffset, h.Count)
		}
		_, err = follower.Append(b, CopyOptions{})
		must(t, err)
	}
	must(t, replica.Lead(1, 0))
	r.retry(t, replica)
}
