package stamp

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"strings"

	"gregor/log/vfs"
)

const maxSize = 4 << 10

// Encode returns the content of a stamp.
func Encode(text string) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE([]byte(text)), text)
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
