package recordio

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

const bufferSize = 256 << 10

// ErrLineTooLong reports a line over the limit of a [LineReader].
var ErrLineTooLong = errors.New("the line is too long")

// LineReader splits a stream into lines. Unlike bufio.Scanner, it never returns the partial line before a read error,
// which would become a truncated record.
type LineReader struct {
	in    *bufio.Reader
	limit int
	raw   bool
	long  []byte // a line that does not fit into the buffer of in
	err   error
}

// NewLineReader reads lines of up to limit bytes. Unless raw is set, it drops a byte order mark and the CR of CRLF,
// and converts UTF-16 and UTF-32LE to UTF-8. To do so it waits for the first byte.
func NewLineReader(in io.Reader, limit int, raw bool) *LineReader {
	r := &LineReader{in: bufio.NewReaderSize(in, bufferSize), limit: limit, raw: raw}
	if raw {
		return r
	}
	// Looking at one byte only means that a short first line on a terminal is not held back.
	var first []byte
	if first, r.err = r.in.Peek(1); r.err == nil && bytes.Contains([]byte{0xef, 0xfe, 0xff}, first) {
		decoder := unicode.BOMOverride(transform.Nop)
		// The mark of Windows' UTF-32 begins with that of UTF-16.
		if start, _ := r.in.Peek(r.in.Buffered()); bytes.HasPrefix(start, []byte{0xff, 0xfe, 0, 0}) {
			decoder = utf32.UTF32(utf32.LittleEndian, utf32.ExpectBOM).NewDecoder()
		}
		r.in = bufio.NewReaderSize(transform.NewReader(r.in, decoder), bufferSize)
	}
	return r
}

// Next returns the next line without its ending, or io.EOF. The line is valid until the next call.
func (r *LineReader) Next() ([]byte, error) {
	if r.err != nil {
		return nil, r.err
	}
	var line []byte
	if line, r.err = r.in.ReadSlice('\n'); r.err == bufio.ErrBufferFull {
		line, r.err = r.readRest(line)
	}
	if r.err == nil {
		line = line[:len(line)-1]
		if !r.raw {
			line = bytes.TrimSuffix(line, []byte{'\r'})
		}
	}
	if len(line) > r.limit {
		r.err = fmt.Errorf("%w (over %d bytes)", ErrLineTooLong, r.limit)
	}
	if r.err == nil || r.err == io.EOF && len(line) > 0 {
		return line, nil
	}
	return nil, r.err
}

// readRest reads on until the line that begins with start ends or is over the limit.
func (r *LineReader) readRest(start []byte) ([]byte, error) {
	r.long = append(r.long[:0], start...)
	for {
		part, err := r.in.ReadSlice('\n')
		r.long = append(r.long, part...)
		if err != bufio.ErrBufferFull || len(r.long) > r.limit+len("\r") {
			return r.long, err
		}
	}
}
