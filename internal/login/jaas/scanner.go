package jaas

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The kinds of token other than the punctuation, which stands for itself.
const (
	endOfText = iota
	word
	quoted
)

const (
	punctuation       = "=;,{}"
	typographicQuotes = "“”„‘’"
)

type token struct {
	kind   byte
	text   string
	offset int
	// doubt describes what Java reads without complaint, although it is probably a mistake.
	doubt string
}

func (t token) isText() bool { return t.kind == word || t.kind == quoted }

// errorAt returns an error that names the place of a byte in text.
func errorAt(text string, offset int, problem string) error {
	before := text[:offset]
	column := 1 + utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	if !strings.Contains(text, "\n") {
		return fmt.Errorf("at character %d: %s", column, problem)
	}
	return fmt.Errorf("line %d, column %d: %s", 1+strings.Count(before, "\n"), column, problem)
}

// scan splits text into tokens, the last of which is endOfText.
func scan(text string) (tokens []token, err error) {
	for at := 0; at < len(text); {
		rest := text[at:]
		first, size := utf8.DecodeRuneInString(rest)
		switch {
		case first <= ' ':
		case first == '#':
			return nil, errorAt(text, at, "a comment starts with //, and a value with # needs quotes")
		case first == '\\':
			return nil, errorAt(text, at, "remove the backslash; it continues a line only in a properties file, "+
				"as the last character of the line")
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				return append(tokens, token{endOfText, "", at, "the comment has no closing */"}), nil
			}
			size = end + len("/**/")
		// For Java one slash begins a comment too. Here it may also begin a path without quotes.
		case strings.HasPrefix(rest, "//"), first == '/' && (len(tokens) == 0 || tokens[len(tokens)-1].kind != '='):
			comment, _, _ := strings.Cut(rest, "\n")
			size = len(comment)
		case strings.ContainsRune(punctuation, first):
			tokens = append(tokens, token{kind: rest[0], offset: at})
		case first == '"' || first == '\'':
			t, closed := token{kind: quoted, offset: at}, false
			if t.text, size, closed = unquote(rest); !closed {
				t.doubt = "the quote is not closed on its line"
			}
			tokens = append(tokens, t)
		default:
			size = wordLength(rest)
			tokens = append(tokens, token{word, rest[:size], at, doubtOfWord(rest[:size])})
		}
		at += size
	}
	return append(tokens, token{kind: endOfText, offset: len(strings.TrimRight(text, " \t\r\n"))}), nil
}

func wordLength(text string) int {
	for i, r := range text {
		if r <= ' ' || strings.ContainsRune(punctuation+`"'`, r) ||
			strings.HasPrefix(text[i:], "//") || strings.HasPrefix(text[i:], "/*") {
			return i
		}
	}
	return len(text)
}

// doubtOfWord finds what text from a web page or a word processor often has. Java takes it for letters.
func doubtOfWord(text string) string {
	switch first, _ := utf8.DecodeRuneInString(text); {
	case strings.ContainsRune(typographicQuotes, first):
		return `has typographic quotes; write name="value"`
	case strings.ContainsFunc(text, isInvisible):
		return "has a no-break space or an invisible character, as text from a web page often does; type the spaces again"
	}
	return ""
}

func isInvisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// unquote reads the string at the start of text with the escapes of java.io.StreamTokenizer, which Kafka uses. A
// string that is not closed ends with its line.
func unquote(text string) (value string, size int, closed bool) {
	var out []byte
	i := 1
	for ; i < len(text) && text[i] != '\n'; i++ {
		switch {
		case text[i] == text[0]:
			return string(out), i + 1, true
		case text[i] != '\\' || i+1 == len(text):
			out = append(out, text[i])
		default:
			var n int
			out, n = appendEscaped(out, text[i+1:])
			i += n
		}
	}
	return string(out), i, false
}

// appendEscaped appends the character that text, which follows a backslash, starts with.
func appendEscaped(out []byte, text string) (_ []byte, size int) {
	var code rune
	for size < min(3, len(text)) && text[size] >= '0' && text[size] <= '7' && code < 0o40 {
		code = code<<3 | rune(text[size]-'0')
		size++
	}
	if size > 0 {
		return utf8.AppendRune(out, code), size
	}
	if i := strings.IndexByte("abfnrtv", text[0]); i >= 0 {
		return append(out, "\a\b\f\n\r\t\v"[i]), 1
	}
	return append(out, text[0]), 1
}
