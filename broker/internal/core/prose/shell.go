package prose

import (
	"fmt"
	"strings"
)

// ShellWord quotes text as one word of printable ASCII, which looks the same in a page, a terminal and the clipboard.
// Other bytes need the $'...' form of POSIX.1-2024. It has no quote or backslash of the text in it, so an older shell
// still reads one harmless word.
func ShellWord(text string) string {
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

// Command returns a command line with one name, and flags that each follow a space. A name that begins with a hyphen
// goes last, where it is not taken for a flag.
func Command(command, name, flags string) string {
	if strings.HasPrefix(name, "-") {
		return command + flags + " -- " + ShellWord(name)
	}
	return command + " " + ShellWord(name) + flags
}
