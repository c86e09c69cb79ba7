package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

const byteOrderMark = "\uFEFF"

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

// Decode returns the text with "\n" line endings and without byte order marks. UTF-16 becomes UTF-8. Other bytes are
// kept even if they are not valid UTF-8, because the fallback character set depends on the file format.
func Decode(raw []byte) (string, error) {
	if order, ok := utf16Order(raw); ok {
		var err error
		if raw, err = decodeUTF16(raw, order); err != nil {
			return "", err
		}
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(raw))
	if before, _, found := strings.Cut(text, "\x00"); found {
		return "", fmt.Errorf("line %d has a NUL byte, so the file is damaged, binary or in mixed encodings; save it as UTF-8",
			strings.Count(before, "\n")+1)
	}
	// Concatenated files have a mark at the start of each part.
	return strings.ReplaceAll(text, byteOrderMark, ""), nil
}

// utf16Order recognizes UTF-16 by its byte order mark, or by a first character from ISO 8859-1.
func utf16Order(raw []byte) (order unicode.Endianness, ok bool) {
	switch {
	case len(raw) < 2:
	case raw[0] == 0xFF && raw[1] == 0xFE, raw[0] != 0 && raw[1] == 0:
		return unicode.LittleEndian, true
	case raw[0] == 0xFE && raw[1] == 0xFF, raw[0] == 0 && raw[1] != 0:
		return unicode.BigEndian, true
	}
	return order, false
}

func decodeUTF16(raw []byte, order unicode.Endianness) ([]byte, error) {
	// Lines that a Unix shell appended would decode as CJK characters, and their settings would be ignored. They end
	// in a newline byte that has no zero byte before it.
	appended := bytes.HasSuffix(raw, []byte("\n")) && !bytes.HasSuffix(raw, []byte("\x00\n"))
	if len(raw)%2 != 0 || appended {
		return nil, errors.New("file starts as UTF-16 but is cut short or continues in another encoding; save it as UTF-8")
	}
	return unicode.UTF16(order, unicode.IgnoreBOM).NewDecoder().Bytes(raw)
}
