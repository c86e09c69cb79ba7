package log

import (
	"errors"
	"slices"
	"testing"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs/crashfs"
)

// leadPromoted does what a broker does with a log whose mirror has ended under leader epoch 1.
func leadPromoted(t *testing.T, l *Log, fork int64) *Log {
	l.SetFork(Fork{Offset: fork, LeaderEpoch: 1})
	l.SetMirror(false)
	must(t, l.Lead(50, NoLimit))
	return l
}

func TestForkPreventsCollisionsWithoutAMarker(t *testing.T) {
	for name, rebuild := range map[string]func(Options, *Log) *Log{
		"leader":   func(_ Options, l *Log) *Log { return l },
		"snapshot": func(o Options, l *Log) *Log { return reopenWithout(t, o, l) },
		"search":   func(o Options, l *Log) *Log { return reopenWithout(t, o, l, batchesExt) },
		"batches":  func(o Options, l *Log) *Log { return reopenWithout(t, o, l, snapshotExt, batchesExt) },
		"power cut": func(o Options, l *Log) *Log {
			must(t, l.Flush())
			return mustOpen(t, options(o.FS.(*crashfs.FS).CrashClone(rng(1), crashfs.LoseAll())))
		},
		"follower that hears of the fork after a restart": func(_ Options, leader *Log) *Log {
			o := options(newFS(t))
			l := mustOpen(t, o)
			mustFollow(t, l.Follow(50), stored(t, leader))
			return reopenWithout(t, o, l)
		},
	} {
		for _, written := range []int{0, 1} {
			o := options(newFS(t))
			l := mustOpen(t, o)
			w := leadMirror(t, l, 1)
			mustMirror(t, w, atSource(0, &batch.Producer{ID: 1}, false), atSource(1, &batch.Producer{ID: 1, Sequence: 1}, false),
				atSource(2, &batch.Producer{ID: 2, Epoch: 9}, false), atSource(3, &batch.Producer{ID: 3}, false))
			if stopped, err := w.Stop(StopOptions{StoresFork: true}); err != nil || stopped.End != 4 {
				t.Fatalf("got %+v, %v", stopped, err)
			}
			local := []batch.Producer{{ID: 3, Sequence: 1}, {ID: 1}, {ID: 1, Sequence: 1}, {ID: 2}}
			for _, p := range local[:2*written] {
				mustAppend(t, leadPromoted(t, l, 4), atSource(0, &p, false))
			}
			l = leadPromoted(t, rebuild(o, l), 4)
			for i, p := range local {
				if a := mustAppend(t, l, atSource(0, &p, false)); a.BaseOffset != int64(4+i) || a.Duplicate != (i < 2*written) {
					t.Errorf("%s, %d: batch %d got %+v", name, written, i, a)
				}
			}
			if a, err := appendTo(l, atSource(0, &batch.Producer{ID: 3}, false), 50); !errors.Is(err, producer.ErrOutOfOrder) {
				t.Errorf("%s, %d: a batch that only the source had got %+v, %v", name, written, a, err)
			}
		}
	}
}

// The leader wrote no reset marker, because these transactions had expired there.
func TestNewReplicaForgetsOldTransactionsAtTheFork(t *testing.T) {
	var markers []byte
	for id := range int64(2) {
		b := batch.AppendMarker(nil, batch.Producer{ID: id, Epoch: 9}, 1000, 9, true)
		batch.Stamp(b, id, 1)
		markers = append(markers, b...)
	}
	local := atSource(2, &batch.Producer{ID: 0}, true)
	batch.Stamp(local, 2, 1)
	l, _ := replicaOf(t, slices.Concat(markers, local))
	_, err := leadPromoted(t, l, 2).AppendMarker(producer.Marker{ProducerID: 0, Commit: true}, 50)
	must(t, err)
	mustAppend(t, l, atSource(0, &batch.Producer{ID: 1}, false))
}

func TestForkAfterAnUncleanElection(t *testing.T) {
	o := options(newFS(t))
	l := mustOpen(t, o)
	mustMirror(t, leadMirror(t, l, 1), atSource(0, &batch.Producer{ID: 1}, false))
	for _, retry := range []bool{false, true} {
		a := mustAppend(t, leadPromoted(t, l, 100), atSource(0, &batch.Producer{ID: 1}, false))
		if a.BaseOffset != 1 || a.Duplicate != retry {
			t.Fatalf("retry %t: got %+v", retry, a)
		}
		l = reopenWithout(t, o, l, snapshotExt, batchesExt)
	}
}

func TestStoredFormOfForks(t *testing.T) {
	const text = "1000@0,72@3m"
	forks := Forks{{Offset: 1000}, {Offset: 72, LeaderEpoch: 3, Marked: true}}
	if got := ParseForks(text); !slices.Equal(got, forks) || forks.String() != text {
		t.Errorf("read %v, and wrote %s", got, forks)
	}
}
