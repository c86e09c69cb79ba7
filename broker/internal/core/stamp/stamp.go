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

func encode(text string) string {
	return fmt.Sprintf("%08x %s", crc32.ChecksumIEEE([]byte(text)), text)
}

// Read returns the text of a stamp, or "" if there is no valid one.
func Read(fsys vfs.FS, name string) string {
	content, err := vfs.ReadFile(fsys, name, maxSize)
	line, _, _ := strings.Cut(string(content), "\n") // the end of a longer text may follow
	_, text, _ := strings.Cut(line, " ")
	if err != nil || line != encode(text) {
		return ""
	}
	return text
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
	_, err = f.WriteAt([]byte(encode(text)+"\n"), 0)
	return errors.Join(err, f.Close())
}
