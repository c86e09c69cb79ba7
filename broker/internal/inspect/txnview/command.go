package txnview

import (
	"fmt"
	"strings"
)

// abortCommand returns nothing for an id that is hidden, or that cannot be an argument of a program.
func abortCommand(id string) string {
	if id == "" || strings.Contains(id, "\x00") {
		return ""
	}
	if id[0] == '-' {
		return "gregor txn abort -- " + shellWord(id)
	}
	return "gregor txn abort " + shellWord(id)
}

func abortHangingCommand(p pin) string {
	return fmt.Sprintf("gregor txn abort --topic %s --partition %d --start-offset %d",
		shellWord(p.Partition.Topic), p.Partition.Partition, p.FirstOffset)
}

// shellWord quotes text as one word of printable ASCII, which looks the same in a page, a terminal and the clipboard.
// Other bytes need the $'...' form of POSIX.1-2024. It has no quote or backslash of the text in it, so an older shell
// still reads one harmless word.
func shellWord(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:/@"
	special := func(r rune) bool { return r < ' ' || r > '~' || r == '\'' || r == '\\' }
	switch {
	case text != "" && strings.Trim(text, plain) == "":
		return text
	case !strings.ContainsFunc(text, special):
		return "'" + text + "'"
	}
	word := []byte("$'")
	for _, b := range []byte(text) {
		if special(rune(b)) {
			word = fmt.Appendf(word, `\%03o`, b)
		} else {
			word = append(word, b)
		}
	}
	return string(word) + "'"
}
