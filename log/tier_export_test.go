package log

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"testing"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// closedSegment returns a log whose first segment has a batch of two records for each size.
func closedSegment(t *testing.T, sizes ...int) (*Log, *segment) {
	l := mustOpen(t, options(newFS(t)))
	l.SetConfig(Config{SegmentBytes: 1 << 30, IndexIntervalBytes: exportIndexInterval})
	for i, size := range sizes {
		_, err := appendTo(l, batchOf(t, 2, size, int64(1000+i*7%10), batch.Options{}), 3)
		must(t, err)
	}
	must(t, l.Flush())
	_, err := l.ExpiredLocally(t.Context(), -1, 0, true)
	must(t, errors.Join(err, l.Flush()))
	return l, (*l.list.Load())[0]
}

func exportAll(l *Log, from int64) (data []byte, e Exported, err error) {
	x, err := l.Export(from)
	if err != nil {
		return nil, e, err
	}
	defer x.Close()
	data = make([]byte, x.Extent().Bytes)
	if _, err = io.ReadFull(x, data); err == nil { // as a store does, without looking for the end
		e, err = x.Finish()
	}
	return data, e, err
}

func TestExportEqualsTheFiles(t *testing.T) {
	l, s := closedSegment(t, 900, 900, 900, 10, exportBuffer, 3000, 10, 3000, 10)
	data, e, err := exportAll(l, 0)
	must(t, err)
	for ext, got := range map[string][]byte{logExt: data, s.offsets.ext: e.OffsetIndex, timeExt: e.TimeIndex} {
		if want, err := vfs.ReadFile(l.fs, s.path(ext), 1<<30); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has %d bytes that differ from the file's %d: %v", ext, len(got), len(want), err)
		}
	}
	if has, err := l.HasBatch(17, e.LastBatchCRC); err != nil || !has {
		t.Errorf("the last batch does not have the exported checksum %x: %v", e.LastBatchCRC, err)
	}
	if has, err := l.HasBatch(17, e.LastBatchCRC+1); err != nil || has {
		t.Errorf("the last batch has another checksum too: %v", err)
	}

	tail, e, err := exportAll(l, 11)
	must(t, err)
	relative, pos := offsetEntry(e.OffsetIndex)
	if indexed, err := batch.ReadEntry(tail[pos:]); err != nil || !bytes.HasSuffix(data, tail) || indexed.LastOffset != 10+relative {
		t.Errorf("from the middle, the index entry for offset %d leads to %+v: %v", 10+relative, indexed, err)
	}
	if _, _, err := exportAll(l, 18); !errors.Is(err, ErrNotClosed) {
		t.Errorf("exporting the active segment: %v", err)
	}
}

func TestExportRefusesEveryDamagedByte(t *testing.T) {
	l, s := closedSegment(t, 5, 5, 5)
	data, _, err := exportAll(l, 0)
	must(t, err)
	file, err := l.fs.Open(s.path(logExt))
	must(t, err)
	defer file.Close()
	for pos, b := range data {
		for _, changed := range []byte{b ^ 1, b ^ 2, b ^ 0x80, b} {
			_, err := file.WriteAt([]byte{changed}, int64(pos))
			must(t, err)
			if _, _, err := exportAll(l, 0); (err == nil) != (changed == b) {
				t.Errorf("byte %d is %#x instead of %#x: %v", pos, changed, b, err)
			}
		}
	}
}

func TestExportNoticesATruncation(t *testing.T) {
	l, _ := closedSegment(t, 5, 5)
	x, err := l.Export(0)
	must(t, err)
	defer x.Close()
	_, err = io.ReadAll(x)
	must(t, errors.Join(err, l.TruncateTo(2)))
	if _, err := x.Finish(); !errors.Is(err, ErrSegmentChanged) {
		t.Errorf("finishing: %v", err)
	}
}

// The copy is the same before and after the log has erased the records.
func TestExportLeavesOutTrimmedRecords(t *testing.T) {
	for _, sizes := range [][]int{{900}, {3000, 900, 3000, 10, 3000, 10}, {exportBuffer, 10, 10}} {
		l, _ := closedSegment(t, sizes...)
		must(t, l.MoveStart(1))
		data, e, err := exportAll(l, 1)
		must(t, err)
		if has, err := l.HasBatch(l.EndOffset()-1, e.LastBatchCRC); !has {
			t.Errorf("sizes %v: the last batch is taken for another one, error %v", sizes, err)
		}
		mustDropTrimmed(t, l)
		file, err := vfs.ReadFile(l.fs, l.SegmentAt(1).segment.path(logExt), 1<<30)
		must(t, err)
		if !bytes.Equal(data, file) {
			t.Errorf("sizes %v: the copy has %d bytes that differ from the %d that stay", sizes, len(data), len(file))
		}
		if _, want, err := exportAll(l, 1); err != nil || !reflect.DeepEqual(e, want) {
			t.Errorf("sizes %v: the copy has %+v, but the erased segment %+v, error %v", sizes, e, want, err)
		}
	}
}
