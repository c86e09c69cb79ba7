package protobuf

import (
	"cmp"
	"strings"

	"gregor/internal/schema/internal/limit"
)

// The compiler's time grows with the square of a message's fields, and it needs kilobytes for each declaration.
const (
	maxMembers      = 10_000
	maxDeclarations = 30_000
)

// checkNesting limits the depth of brackets, the declarations and their qualified names without parsing the file. The
// longest word before a bracket stands for the name of what it opens.
func checkNesting(text string) error {
	scopes := []int{0}  // the length of the qualified name at each open bracket
	members := []int{0} // the declarations so far in each open brace
	word, longest, dots, declarations := 0, 0, 0, 0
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
		if c == ';' || c == '{' {
			declarations++
			members[len(members)-1]++
		}
		if c == '{' {
			members = append(members, 0)
		} else if c == '}' {
			members = members[:max(len(members)-1, 1)]
		}
		err := cmp.Or(limit.Check(declarations, maxDeclarations, "or more declarations"),
			limit.Check(members[len(members)-1], maxMembers, "or more declarations in one block"),
			limit.CheckDepth(max(len(scopes)-1, dots)), limit.Check(name, limit.Name, "bytes in a name"))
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
