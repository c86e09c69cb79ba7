package protobuf

import (
	"cmp"
	"strings"

	"gregor/internal/schema/internal/limit"
)

// checkNesting limits the depth of brackets and the length of qualified names without parsing the file. The longest
// word before a bracket stands for the name of what it opens.
func checkNesting(text string) error {
	scopes := []int{0} // the length of the qualified name at each open bracket
	word, longest, dots := 0, 0, 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '_' || c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' {
			word++
			longest = max(longest, word)
			continue
		}
		word = 0
		name := scopes[len(scopes)-1] + longest
		switch c {
		case '"', '\'':
			for i++; i < len(text) && text[i] != c && text[i] != '\n'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '/':
			i += commentLength(text[i:])
		case '.':
			dots++ // in the name of an option, each dot is a level of nesting
		case '=', ',', ':':
			dots = 0
		case '{', '[', '(', '<':
			scopes, longest = append(scopes, name), 0
		case '}', ']', ')', '>':
			scopes = scopes[:max(len(scopes)-1, 1)]
		case ';':
			longest, dots = 0, 0
		}
		err := cmp.Or(limit.CheckDepth(max(len(scopes)-1, dots)), limit.Check(name, limit.Name, "bytes in a name"))
		if err != nil {
			return err
		}
	}
	return nil
}

// commentLength returns how many bytes after the slash at the start of text belong to a comment.
func commentLength(text string) int {
	end := "\n"
	if strings.HasPrefix(text, "/*") {
		end = "*/"
	} else if !strings.HasPrefix(text, "//") {
		return 0
	}
	comment, _, _ := strings.Cut(text[2:], end)
	return 1 + len(comment) + len(end)
}
