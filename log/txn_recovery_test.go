package log

import (
	"bytes"
	"path/filepath"
	"testing"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestTransactionsDoNotMakeAStartReadTheWholeSegment(t *testing.T) {
	fsys := faultfs.New(newFS(t))
	o := options(fsys)
	o.Config = Config{SegmentMs: 1 << 60}
	l := mustOpen(t, o)
	mustAppend(t, l, inTransaction(t, 1, 0))
	_, err := l.AppendMarker(producer.Marker{ProducerID: 1}, 0)
	must(t, err)
	for i := range int64(300) {
		mustAppend(t, l, batchOf(t, 1, 3000, l.now().UnixMilli()+i, batch.Options{}))
	}
	must(t, l.Flush())
	l.SaveHints()
	l.Abandon()
	index := filepath.Join(o.Dir, fileName(0, txnExt))
	want, err := vfs.ReadFile(fsys, index, blockBytes)
	must(t, err)
	must(t, writeFile(fsys, index, nil)) // as a power cut can leave it

	fsys.Record()
	l = mustOpen(t, reopened(o, l, false))
	var read int64
	for _, op := range fsys.Transcript() {
		if op.Kind == faultfs.Read {
			read += int64(op.Len)
		}
	}
	if read > l.Size()/4 {
		t.Errorf("the start read %d of %d bytes", read, l.Size())
	}
	must(t, l.Close())
	if got, err := vfs.ReadFile(fsys, index, blockBytes); err != nil || len(got) == 0 || !bytes.Equal(got, want) {
		t.Errorf("after a clean stop the transaction index is %x (%v), want %x", got, err, want)
	}
}
