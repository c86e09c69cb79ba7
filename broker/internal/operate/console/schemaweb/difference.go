package schemaweb

import (
	"fmt"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"gregor/broker/internal/operate/inspect/schemaview"
)

const (
	contextLines = 8
	// maxLines limits what is shown of a difference, and maxComparedLines the texts.
	maxLines         = 5000
	maxComparedLines = 100_000
)

// difference is the changed lines between two versions, with the lines around them.
type difference struct {
	Lines []line
	Cut   bool
}

type line struct {
	Kind string // "insert", "delete", "equal", or "gap" in place of equal lines
	Text string
}

func compare(from, to schemaview.Subject) (d difference, err error) {
	before, after := comparedText(from), comparedText(to)
	if max(strings.Count(before, "\n"), strings.Count(after, "\n")) > maxComparedLines {
		return difference{Cut: true}, nil
	}
	unified, err := udiff.ToUnifiedDiff("", "", before, udiff.Lines(before, after), contextLines)
	for _, hunk := range unified.Hunks {
		if hunk.FromLine > 1 {
			d.Lines = append(d.Lines, line{"gap", fmt.Sprintf("… from line %d", hunk.ToLine)})
		}
		for _, l := range hunk.Lines {
			if d.Cut = len(d.Lines) >= maxLines; d.Cut {
				return d, nil
			}
			d.Lines = append(d.Lines, line{l.Kind.String(), strings.TrimSuffix(l.Content, "\n")})
		}
	}
	return d, err
}

// comparedText adds the references, since a new version may differ in nothing else.
func comparedText(s schemaview.Subject) string {
	text := []byte(s.Readable() + "\n")
	for _, r := range s.References {
		text = fmt.Appendf(text, "// %s is version %d of %s\n", r.Name, r.Version, r.Subject)
	}
	return string(text)
}
