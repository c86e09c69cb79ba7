package javaregexp

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Compile returns a pattern, and the form of it that must match a whole text, like Java's Matcher.matches.
func Compile(text string) (pattern, whole *regexp.Regexp, err error) {
	if pattern, whole, err = compile(text); err != nil {
		return nil, nil, fmt.Errorf("%w; gregor takes RE2 syntax, which has no lookaround, backreferences, "+
			"possessive quantifiers or nested classes", err)
	}
	return pattern, whole, nil
}

func compile(text string) (pattern, whole *regexp.Regexp, err error) {
	// Both languages accept these classes, but with different meanings.
	for i, inClass := 0, false; i < len(text); i++ {
		switch {
		case text[i] == '\\':
			i++
		case inClass && (text[i] == '[' || strings.HasPrefix(text[i:], "&&")):
			return nil, nil, fmt.Errorf("the pattern %q combines character classes", text)
		case text[i] == '[' || text[i] == ']':
			inClass = text[i] == '['
		}
	}
	if pattern, err = regexp.Compile(text); err != nil {
		return nil, nil, err
	}
	whole, err = regexp.Compile(`\A(?:` + text + `)\z`)
	return pattern, whole, err
}

// Template translates a replacement from Java's syntax to that of Regexp.Expand.
func Template(replacement string, pattern *regexp.Regexp) (string, error) {
	var out strings.Builder
	for rest := replacement; rest != ""; {
		c := rest[0]
		rest = rest[1:]
		switch {
		case c == '\\' && rest == "":
			return "", fmt.Errorf("the replacement %q ends with a backslash", replacement)
		case c == '\\':
			c, rest = rest[0], rest[1:]
		case c == '$':
			if group, length := reference(rest, pattern); length > 0 {
				out.WriteString("${" + strconv.Itoa(group) + "}")
				rest = rest[length:]
				continue
			}
			if rest == "" || !isDigit(rest[0]) { // Kafka keeps a number above the last group as text
				return "", fmt.Errorf(`a $ in the replacement %q names no group; write \$ for the character`, replacement)
			}
		}
		if c == '$' {
			out.WriteByte('$')
		}
		out.WriteByte(c)
	}
	return out.String(), nil
}

// reference reads the group that follows a $: {name}, or as many digits as still give a group. Its length is 0 if
// there is none.
func reference(text string, pattern *regexp.Regexp) (group, length int) {
	if rest, ok := strings.CutPrefix(text, "{"); ok {
		name, _, closed := strings.Cut(rest, "}")
		if group = pattern.SubexpIndex(name); group < 0 || !closed {
			return 0, 0
		}
		return group, len("{" + name + "}")
	}
	for ; length < len(text) && isDigit(text[length]); length++ {
		next := 10*group + int(text[length]-'0')
		if next > pattern.NumSubexp() {
			break
		}
		group = next
	}
	return group, length
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
