package advice

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Operand is an argument that a user has chosen, such as the name of a topic. It may begin with a hyphen.
type Operand string

// Line is one whole command, quoted for a shell and without connection flags. The empty one is no command.
type Line string

// Text implements Adviser. The flags go last, or before the "--" after which they would be operands.
func (l Line) Text() Text {
	if l == "" {
		return Text{""}
	}
	line, quoted := string(l), false
	for i := 0; i < len(line); i++ {
		switch {
		case line[i] == '\'':
			quoted = !quoted
		case quoted:
		case line[i] == '\\':
			i++
		case strings.HasPrefix(line[i:], " -- "):
			return Text{line[:i], line[i:]}
		}
	}
	return Text{line, ""}
}

// Command returns a command line such as "gregor topic trim orders -p 3". The command is "topic trim", and each
// argument becomes one word. If an operand would be taken for a flag, all operands go last, after "--".
func Command(command string, args ...any) Line {
	var inOrder, flags, operands []string
	looksLikeFlag := false
	for _, arg := range args {
		word := argument(fmt.Sprint(arg))
		inOrder = append(inOrder, word)
		if operand, ok := arg.(Operand); ok {
			looksLikeFlag = looksLikeFlag || strings.HasPrefix(string(operand), "-")
			operands = append(operands, word)
		} else {
			flags = append(flags, word)
		}
	}
	if looksLikeFlag {
		inOrder = append(append(flags, "--"), operands...)
	}
	return Line(strings.Join(append([]string{"gregor", command}, inOrder...), " "))
}

// argument quotes only the value of key=value.
func argument(text string) string {
	if key, value, found := strings.Cut(text, "="); found && Word(key) == key {
		return key + "=" + Word(value)
	}
	return Word(text)
}

// Word quotes text, where needed, for a command that the user will paste into a POSIX shell. Text that
// cannot be displayed needs the $'...' form of POSIX.1-2024. That has no quote or backslash of the text in it, so an
// older shell still reads one harmless word.
func Word(text string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-:/@", r)
	}
	if text != "" && !strings.ContainsFunc(text, special) {
		return text
	}
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	word := []byte("$'")
	for _, b := range []byte(text) {
		if b < ' ' || b > '~' || b == '\'' || b == '\\' {
			word = fmt.Appendf(word, `\%03o`, b)
		} else {
			word = append(word, b)
		}
	}
	return string(word) + "'"
}
