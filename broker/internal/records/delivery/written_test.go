package delivery

import (
	"errors"
	"testing"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
)

func TestSearchIgnoresWhatAMirrorHasCopied(t *testing.T) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	l, err := log.Open(log.Options{FS: crashfs.New(), Dir: "/t-0", LogStart: -1})
	must(err)
	defer l.Abandon()
	l.SetMirror(true)
	must(l.Lead(0, log.NoLimit))
	mirror, err := l.OpenMirror(0)
	must(err)
	for _, promoted := range []bool{false, true} {
		var b batch.Builder
		b.Reset(batch.Options{BaseOffset: l.EndOffset(), Producer: &batch.Producer{ID: 7}})
		b.Append(1000, nil, nil)
		records, _ := b.Finish(nil)
		if _, err = mirror.Append(records); err == nil && !promoted {
			_, err = mirror.Stop(log.StopOptions{})
		}
		must(err, l.Flush())
		if found, err := search(t.Context(), l, 0, batchQuery{ProducerID: 7}); err != nil || found != promoted {
			t.Fatalf("with a batch after the reset marker: %t; found: %t, %v", promoted, found, err)
		}
	}
	if found, err := search(t.Context(), l, l.EndOffset(), batchQuery{ProducerID: 7}); err != nil || found {
		t.Fatalf("below the fork, found: %t, %v", found, err)
	}
}
