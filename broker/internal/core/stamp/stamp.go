package stamp

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"

	"gregor/log/vfs"
)

const maxSize = 4 << 10

// Encode returns the content of a stamp.
func Encode(text string) []byte { return Join([]byte(text)) }

// Join is Encode for a long text in parts, which it copies only once.
func Join(parts ...[]byte) []byte {
	var sum uint32
	for _, part := range parts {
		sum = crc32.Update(sum, crc32.IEEETable, part)
	}
	return bytes.Join(slices.Concat([][]byte{fmt.Appendf(nil, "%08x ", sum)}, parts, [][]byte{{'\n'}}), nil)
}

// Decode returns the text of a stamp's content, or "" if that is not valid.
func Decode(content []byte) string {
	line, _, _ := strings.Cut(string(content), "\n") // the end of a longer text may follow
	_, text, _ := strings.Cut(line, " ")
	if line+"\n" != string(Encode(text)) {
		return ""
	}
	return text
}

// Read returns the text of a stamp, or "" if there is no valid one.
func Read(fsys vfs.FS, name string) string {
	content, err := vfs.ReadFile(fsys, name, maxSize)
	if err != nil {
		return ""
	}
	return Decode(content)
}

// Write overwrites a stamp in place, which works on a full disk too. It does not sync, so a power cut may bring back
// an earlier text.
func Write(fsys vfs.FS, name, text string) error {
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = fsys.Create(name)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(Encode(text), 0)
	return errors.Join(err, f.Close())
}
