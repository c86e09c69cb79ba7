package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

// ReadFile reads and decodes a file of at most limit bytes. Errors name the file.
func ReadFile(path string, limit int) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := Read(f, limit)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// Read reads and decodes at most limit bytes. More input is an error.
func Read(r io.Reader, limit int) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return "", err
	}
	if len(raw) > limit {
		return "", fmt.Errorf("file is larger than %d bytes", limit)
	}
	return Decode(raw)
}

// Decode converts a whole text as [NewReader] does, and makes its line endings "\n". Bytes that are not valid UTF-8
// are kept, because the format decides what they mean.
func Decode(raw []byte) (string, error) {
	var d decoder
	decoded, _, err := transform.Bytes(&d, raw)
	// Lines that a Unix shell appended to UTF-16 decode as CJK characters, and their settings would be ignored. They end
	// in a newline byte that has no zero byte before it.
	appended := d.encoding != encoding.Nop && bytes.HasSuffix(raw, []byte("\n")) && !bytes.HasSuffix(raw, []byte("\x00\n"))
	if err != nil || appended {
		return "", fmt.Errorf("%w; save it as UTF-8", ErrInvalid)
	}
	text := strings.ReplaceAll(strings.ReplaceAll(string(decoded), "\r\n", "\n"), "\r", "\n")
	if before, _, found := strings.Cut(text, "\x00"); found {
		return "", fmt.Errorf("line %d has a NUL byte, so the file is damaged, binary, in mixed encodings or UTF-16 without "+
			"a byte order mark; if it is text, save it as UTF-8", strings.Count(before, "\n")+1)
	}
	// Concatenated files have a mark at the start of each part.
	return strings.ReplaceAll(text, byteOrderMark, ""), nil
}
