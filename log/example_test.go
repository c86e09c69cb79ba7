package log_test

import (
	"encoding/binary"
	"fmt"
	"os"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
)

func Example() {
	dir := must(os.MkdirTemp("", "orders-0"))
	defer os.RemoveAll(dir)
	l := must(log.Open(log.Options{FS: vfs.OS(), Dir: dir}))

	// Append three batches of two records. The high watermark passes them once they are synced.
	for _, timestamp := range []int64{1000, 2000, 3000} {
		var builder batch.Builder
		builder.Append(timestamp, nil, []byte("ordered"))
		builder.Append(timestamp+500, nil, []byte("shipped"))
		b := must(builder.Finish(nil))
		at := must(l.Append(b, must(batch.ReadHeader(b)), log.AppendOptions{}))
		fmt.Printf("appended offsets %d to %d in %d bytes\n", at.BaseOffset, at.LastOffset, len(b))
	}
	check(l.Flush())

	// Fetch returns a range of the segment file for sendfile. It begins with the batch that holds the offset.
	slice := must(l.Fetch(log.FetchRequest{Offset: 3, MaxBytes: 1 << 20, Limit: log.ToHighWatermark, MinOne: true}))
	fmt.Printf("offset 3: send %d bytes from position %d\n", slice.Size, slice.Pos)

	// Each batch is framed by its base offset and the size of the rest.
	var frame [batch.OverheadSize]byte
	must(slice.File.ReadAt(frame[:], slice.Pos))
	slice.Release()
	fmt.Printf("frame: offset %d, size %d\n", binary.BigEndian.Uint64(frame[:8]), binary.BigEndian.Uint32(frame[8:]))

	record, _, err := l.SearchTimestamp(2200, log.ToHighWatermark)
	check(err)
	fmt.Printf("timestamp 2200: offset %d at %d\n", record.Offset, record.Timestamp)

	// Truncation removes whole batches, so offset 4 is removed with offset 5.
	check(l.TruncateTo(5))
	check(l.Close())

	l = must(log.Open(log.Options{FS: vfs.OS(), Dir: dir}))
	fmt.Println("log end offset after reopening:", l.EndOffset())
	check(l.Close())

	// Output:
	// appended offsets 0 to 1 in 90 bytes
	// appended offsets 2 to 3 in 90 bytes
	// appended offsets 4 to 5 in 90 bytes
	// offset 3: send 180 bytes from position 90
	// frame: offset 2, size 78
	// timestamp 2200: offset 3 at 2500
	// log end offset after reopening: 4
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
