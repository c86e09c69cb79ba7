package inventory

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testkit/pagetest"
)

var update = flag.Bool("update", false, "write the table in the manual")

func TestPage(t *testing.T) {
	pagetest.Page{File: "../../../docs/reference/moves.md", Package: "./internal/admin/inventory"}.Check(t, table(), *update)
}

func table() string {
	var b strings.Builder
	var notes []string
	b.WriteString("\n| State |")
	for _, p := range Paths() {
		fmt.Fprintf(&b, " %s |", p)
	}
	b.WriteString("\n| --- |" + strings.Repeat(" --- |", len(Paths())))
	for _, k := range Kinds() {
		fmt.Fprintf(&b, "\n| %s |", capitalize(k.Noun()))
		for _, p := range Paths() {
			text, note := describe(Of(k, p))
			if note != "" {
				if !slices.Contains(notes, note) {
					notes = append(notes, note)
				}
				text += fmt.Sprintf(" (%d)", slices.Index(notes, note)+1)
			}
			fmt.Fprintf(&b, " %s |", text)
		}
	}
	b.WriteString("\n\n")
	for i, note := range notes {
		fmt.Fprintf(&b, "%d. %s\n", i+1, note)
	}
	return b.String()
}

func describe(c Cell) (text, note string) {
	switch c.Fate {
	case WhenAsked:
		return "`" + c.Flag + "`", c.Note
	case Named:
		sentence := regexp.MustCompile(`--[a-z-]+|gregor data meta import`).ReplaceAllString(c.Sentence, "`$0`")
		return "**named**", strings.TrimSpace(capitalize(sentence) + ". " + c.Note)
	}
	return "yes", c.Note
}

func capitalize(text string) string {
	if strings.HasPrefix(text, "gregor") {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
