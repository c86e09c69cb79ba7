package commitlog

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"gregor/log/vfs/crashfs"
)

// FuzzRead reads a file of two frames. Their checksums are right whatever their entries are, so that the fuzzer gets
// past them. Then patch is written over the file.
func FuzzRead(f *testing.F) {
	entry := appendEntry(nil, "a-0", [16]byte{1}, Place{Segment: 1, Position: 2, End: 3}, []byte("records"))
	void := appendPrefix(nil, kindVoid, "a-0")
	f.Add(entry, entry, uint64(1), uint16(0), []byte(nil), false)
	f.Add(append(bytes.Clone(entry), void...), entry, uint64(1), uint16(2*blockSize+20), []byte{1}, false)
	f.Add(entry, void, uint64(1<<63), uint16(28), []byte{0xff}, true)
	f.Fuzz(func(t *testing.T, first, second []byte, gap uint64, at uint16, patch []byte, accepted bool) {
		h := header{id: fileID{1}, tail: 1, chunks: 1}
		content := append(h.encode(), h.encode()...)
		for i, entries := range [][]byte{first, second} {
			frame := make([]byte, frameHeaderSize, wholeBlocks(frameHeaderSize+len(entries)))
			sequence := 1 + uint64(i)*gap
			position := framePosition{sequence: sequence, durableBelow: sequence - min(gap>>1, sequence)%maxInFlight}
			content = append(content, sealFrame(append(frame, entries...), h.id, position)...)
		}
		copy(content[int(at)%len(content):], patch)
		disk, name := crashfs.New(), map[bool]string{false: FileName, true: DamagedName}[accepted]
		file, err := disk.Create("/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteAt(content, 0); errors.Join(err, file.Truncate(chunkStart(1))) != nil {
			t.Fatal("the file cannot be written")
		}

		found, err := Read(disk, "/")
		if err != nil {
			if (accepted || !errors.Is(err, ErrDamaged)) && !strings.Contains(err.Error(), "version") {
				t.Fatal(err)
			}
			return
		}
		replay := Replay{file: file}
		for partition, entries := range found.Entries {
			for i := range entries {
				b, err := replay.Bytes(&entries[i])
				if err != nil || len(patch) == 0 && !bytes.Contains(first, b) && !bytes.Contains(second, b) {
					t.Fatalf("%q has the entry %q, %v", partition, b, err)
				}
				if i > 0 && entries[i].sequence < entries[i-1].sequence {
					t.Fatalf("the entries of %q are out of order", partition)
				}
			}
		}
	})
}
