package recordweb

import (
	"fmt"
	"html/template"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/operate/console/ui"
	"gregor/internal/protocol"
)

// A header's value with more than this is folded.
const (
	maxHeaderLines       = 3
	maxHeaderTextBytes   = 300
	maxHeaderBinaryBytes = 64
)

// headerValue is the value of a header as the page shows it.
type headerValue struct {
	Text   string        // all of the value, or its beginning if it is folded
	Folded template.HTML // the pre element of a long value
	Lines  int           // of a text that is folded, unless it is cut
	Number string        // what bytes of an integer's width are as one
	Time   *time.Time    // what Number is as a timestamp, if that is plausible
}

// showHeader has only the bytes to go by. Text is never read as a number, even if it has the width of one.
func showHeader(f protocol.Field) headerValue {
	text, isText := textOf(f)
	if !isText {
		return showBinaryHeader(f)
	}
	lines := strings.ReplaceAll(text, "\r\n", "\n")
	count := strings.Count(strings.TrimSuffix(lines, "\n"), "\n") + 1
	if f.Size <= maxHeaderTextBytes && count <= maxHeaderLines && !f.Cut() {
		if strings.ContainsAny(lines, "\n\t") {
			// Carriage returns stay, so that a search for what is shown finds the record.
			return headerValue{Text: ui.Multiline(text)}
		}
		return headerValue{Text: oneLine(f.Size, f)}
	}
	first, _, _ := strings.Cut(strings.TrimSpace(lines), "\n")
	first = strings.ReplaceAll(first, "\t", " ")
	shown := headerValue{
		Text:   oneLine(previewBytes, protocol.Field{Data: []byte(first), Size: len(first)}),
		Folded: formatValue(autoFormat, protocol.Field{Data: []byte(lines), Size: f.Size - len(text) + len(lines)}),
	}
	if !f.Cut() {
		shown.Lines = count
	}
	return shown
}

func showBinaryHeader(f protocol.Field) headerValue {
	shown := headerValue{Text: fmt.Sprintf("% x", f.Data[:min(len(f.Data), maxHeaderBinaryBytes)])}
	switch {
	case f.Size > maxHeaderBinaryBytes || f.Cut():
		shown.Folded = formatValue(hexFormat, f)
	case f.Size == 1 || f.Size == 2 || f.Size == 4 || f.Size == 8:
		// Kafka's serializers write integers signed and big-endian.
		n := int64(int8(f.Data[0]))
		for _, b := range f.Data[1:] {
			n = n<<8 | int64(b)
		}
		shown.Number = strconv.FormatInt(n, 10)
		const year2001, year2100 = 1_000_000_000_000, 4_102_444_800_000
		if year2001 <= n && n < year2100 {
			shown.Time = timeOf(n)
		}
	}
	return shown
}
