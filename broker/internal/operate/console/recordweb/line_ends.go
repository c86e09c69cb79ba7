package recordweb

import "strings"

// line is a line of text, and the CR LF, LF or CR that ends it, if any.
type line struct{ text, end string }

func splitLines(text string) (lines []line) {
	for {
		i := strings.IndexAny(text, "\r\n")
		if i < 0 {
			return append(lines, line{text: text})
		}
		next := i + 1
		if strings.HasPrefix(text[i:], "\r\n") {
			next++
		}
		lines, text = append(lines, line{text[:i], text[i:next]}), text[next:]
	}
}

// restoreLineEnds undoes what a text area does to a stored text, which is to end all lines alike. A line that was not
// edited gets its own end back, and any other that of the line in whose place it stands.
func restoreLineEnds(edited, stored string) string {
	old := splitLines(stored)
	old = old[:len(old)-1] // the last one has no end
	if len(old) == 0 {
		return edited
	}
	unused := map[string][]int{} // indexes in old, by text
	for i, l := range old {
		unused[l.text] = append(unused[l.text], i)
	}
	var out strings.Builder
	at := 0
	for _, l := range splitLines(edited) {
		if same := unused[l.text]; len(same) > 0 {
			at, unused[l.text] = same[0], same[1:]
		}
		out.WriteString(l.text)
		if l.end != "" {
			out.WriteString(old[min(at, len(old)-1)].end)
		}
		at++
	}
	return out.String()
}
