package logfiles

import (
	"errors"
	"fmt"
	"io"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/log"
	"gregor/log/batch"
)

// PrintBatch writes the line that `gregor data log dump` has for the batch at a position of a file. The caller has
// verified its checksum.
func PrintBatch(out io.Writer, format terminal.Format, file string, position int64, data []byte) error {
	entry, err := batch.ReadEntry(data)
	if err != nil {
		return err
	}
	b := checkedBatch{Entry: entry, position: position, data: data}
	if err := new(scanner).check(&b); err != nil {
		return fmt.Errorf("%s at byte %d: %w", file, position, err)
	}
	if format == terminal.JSON {
		return terminal.WriteJSON(out, summarize(file, &b))
	}
	_, err = out.Write(append(summarize(file, &b).appendText(nil), '\n'))
	return err
}

// PrintRecords writes what `gregor data log dump --records` has for a file, up to its first damage.
func PrintRecords(s terminal.Streams, format terminal.Format, name string, file io.ReaderAt, size int64) error {
	d := dumper{format: format, records: true}
	d.writeTo(s)
	if format == terminal.Text {
		fmt.Fprintf(d.out, "%s:\n", terminal.Escape(name))
	}
	seg := segment{path: name, size: log.SurveySize(file, size)}
	err := new(scanner).scanFile(file, seg, func(b *checkedBatch) error { return d.printBatch(name, b) })
	return errors.Join(err, d.flush())
}
