package archive

import (
	"testing"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

func divergences(t *testing.T, disk vfs.FS, r Range) []Divergence {
	found, err := Find(disk, []string{"/mnt/archive"}, "t")
	must(t, err)
	return found.Partitions[0].Divergences(t.Context(), r)
}

func TestCopiesOfOneHistoryDoNotDiverge(t *testing.T) {
	disk := crashfs.New()
	src := openLog(t, disk, "/t-0", 1<<20)
	fill(t, src.Log, 3)
	for start := range src.Log.EndOffset() { // also within batches
		store(t, newFolder(t, disk, int32(start), None), src, Range{start, src.Log.EndOffset()})
	}
	if got := divergences(t, disk, everything()); got != nil {
		t.Errorf("got %+v", got)
	}
}

func TestTransactionWithTwoOutcomesDiverges(t *testing.T) {
	disk := crashfs.New()
	for broker := range int32(2) {
		src := openLog(t, crashfs.New(), "/t-0", 1<<20)
		var builder batch.Builder
		builder.Reset(batch.Options{Producer: &batch.Producer{ID: 1}, Transactional: true})
		builder.Append(1, nil, nil)
		appendBatch(t, src.Log, &builder)
		_, err := src.Log.AppendMarker(producer.Marker{ProducerID: 1, Commit: broker == 0}, 0)
		must(t, err)
		must(t, src.Log.Flush())
		store(t, newFolder(t, disk, broker, Zstd), src, Range{0, 1})
	}
	if got := divergences(t, disk, everything()); len(got) != 1 {
		t.Errorf("got %+v", got)
	}
}
