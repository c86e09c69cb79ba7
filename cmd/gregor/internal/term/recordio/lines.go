package recordio

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"gregor/internal/files/textfile"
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

	end     []byte // of a line
	started bool
	splitCR bool // the input turned out to have CR in place of LF
}

// NewLineReader reads lines of up to limit bytes. Unless raw is set, it decodes as [textfile.NewReader] does, drops the
// CR of CRLF, and splits at CR if the input has no LF within the limit.
func NewLineReader(in io.Reader, limit int, raw bool) *LineReader {
	if !raw {
		in = textfile.NewReader(bufio.NewReaderSize(in, bufferSize)) // the decoder would read only 4 KiB at a time
	}
	return &LineReader{in: bufio.NewReaderSize(in, bufferSize), limit: limit, raw: raw, end: []byte{'\n'}}
}

// SplitAt makes delimiter the only line ending. It must be called before Next.
func (r *LineReader) SplitAt(delimiter Delimiter) { r.end, r.raw = delimiter, true }

// SplitsAtCR reports whether Next has found CR in place of LF.
func (r *LineReader) SplitsAtCR() bool { return r.splitCR }

// LooksBinary reports whether the first line, or what has been read beyond it, has a NUL byte within 8 KiB. Text has
// none, and nearly every other format has one that early.
func (r *LineReader) LooksBinary(first []byte) bool {
	const window = 8 << 10
	first = first[:min(len(first), window)]
	ahead, _ := r.in.Peek(min(r.in.Buffered(), window-len(first))) // it has these bytes, so it does not wait
	return bytes.IndexByte(first, 0) >= 0 || bytes.IndexByte(ahead, 0) >= 0
}

// Next returns the next line without its ending, or io.EOF. The line is valid until the next call.
func (r *LineReader) Next() ([]byte, error) {
	if r.err != nil {
		return nil, r.err
	}
	var line []byte
	line, r.err = r.in.ReadSlice(r.end[len(r.end)-1])
	if r.unfinished(line, r.err) {
		line, r.err = r.readRest(line)
	}
	if !r.started {
		if r.started = true; !r.raw && r.switchToCR(line) {
			return r.Next()
		}
	}
	if r.splitCR {
		line = bytes.TrimPrefix(line, []byte{'\n'}) // of a CRLF among the other line endings
	}
	if r.err == nil {
		line = line[:len(line)-len(r.end)]
		if !r.raw {
			line = bytes.TrimSuffix(line, []byte{'\r'})
		}
	}
	if len(line) > r.limit || r.err == bufio.ErrBufferFull {
		r.err = fmt.Errorf("%w (over %d bytes)", ErrLineTooLong, r.limit)
	}
	if r.err == nil || r.err == io.EOF && len(line) > 0 {
		return line, nil
	}
	return nil, r.err
}

// unfinished reports whether a read has stopped before the end of the line, and more can be read.
func (r *LineReader) unfinished(line []byte, err error) bool {
	return err == bufio.ErrBufferFull || err == nil && len(r.end) > 1 && !bytes.HasSuffix(line, r.end)
}

// readRest reads on until the line that begins with start ends, or is over the limit with bufio.ErrBufferFull.
func (r *LineReader) readRest(start []byte) ([]byte, error) {
	r.long = append(r.long[:0], start...)
	for {
		part, err := r.in.ReadSlice(r.end[len(r.end)-1])
		if r.long = append(r.long, part...); !r.unfinished(r.long, err) {
			return r.long, err
		}
		if len(r.long) > r.limit+len(r.end) {
			return r.long, bufio.ErrBufferFull
		}
	}
}

// switchToCR starts again with CR as the line ending, if the search for the first LF has found only CR.
func (r *LineReader) switchToCR(first []byte) bool {
	if r.err != io.EOF && r.err != bufio.ErrBufferFull || bytes.IndexByte(first, '\r') < 0 {
		return false
	}
	var again io.Reader = bytes.NewReader(bytes.Clone(first))
	if r.err != io.EOF { // a terminal would wait for another Ctrl-D
		again = io.MultiReader(again, r.in)
	}
	r.in, r.end, r.splitCR, r.err = bufio.NewReaderSize(again, bufferSize), []byte{'\r'}, true, nil
	return true
}
