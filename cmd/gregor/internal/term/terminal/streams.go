package terminal

import (
	"io"
	"os"

	"golang.org/x/term"
)

// Streams are the standard input, output and error of a command. Results go to Out; questions, progress and notes go
// to Err, so that Out can be piped.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer

	InIsTerminal, OutIsTerminal, ErrIsTerminal bool
}

// NewStreams detects which of the streams are terminals.
func NewStreams(in io.Reader, out, err io.Writer) Streams {
	return Streams{
		In: in, Out: out, Err: err,
		InIsTerminal: isTerminal(in), OutIsTerminal: isTerminal(out), ErrIsTerminal: isTerminal(err),
	}
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
