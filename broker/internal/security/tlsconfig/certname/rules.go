package certname

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Rules is a value of ssl.principal.mapping.rules. The first rule that matches a subject decides.
type Rules []rule

type rule struct {
	text string
	// As in Java, whole decides whether the rule applies, and then every match of pattern is replaced. Both are nil
	// for DEFAULT.
	whole, pattern *regexp.Regexp
	template       string
	fold           string // "L", "U" or empty
}

var errSyntax = errors.New("expected DEFAULT or RULE:pattern/replacement/, optionally followed by L or U; " +
	`a / in the pattern or the replacement is written \/ (\\/ in a properties file)`)

// ParseRules parses a comma-separated list of rules. Patterns may contain commas themselves.
func ParseRules(text string) (Rules, error) {
	var rules Rules
	for {
		text = strings.TrimLeftFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
		if text == "" {
			break
		}
		r, rest, err := parseRule(text)
		if err != nil {
			return nil, fmt.Errorf("rule %d: %w", len(rules)+1, err)
		}
		rules, text = append(rules, r), rest
	}
	if len(rules) == 0 {
		return nil, errors.New("without a rule no certificate is accepted; use DEFAULT for the whole subject")
	}
	return rules, nil
}

// Apply returns the user name for a subject, and the text of the rule that gave it.
func (rules Rules) Apply(subject string) (name, rule string, err error) {
	for _, r := range rules {
		if r.pattern == nil {
			return subject, r.text, nil
		}
		if !r.whole.MatchString(subject) {
			continue
		}
		switch name = r.pattern.ReplaceAllString(subject, r.template); r.fold {
		case "L":
			name = strings.ToLower(name)
		case "U":
			name = strings.ToUpper(name)
		}
		return name, r.text, nil
	}
	return "", "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches the subject %q; add one, or end the list "+
		"with DEFAULT", subject)
}

// parseRule parses the rule at the start of text.
func parseRule(text string) (r rule, rest string, err error) {
	if first, rest, _ := strings.Cut(text, ","); strings.TrimSpace(first) == "DEFAULT" {
		return rule{text: "DEFAULT"}, rest, nil
	}
	rest, isRule := strings.CutPrefix(text, "RULE:")
	pattern, rest, _ := cutAtSlash(rest)
	replacement, rest, complete := cutAtSlash(rest)
	fold, rest, _ := strings.Cut(rest, ",")
	r.fold = strings.TrimRightFunc(fold, unicode.IsSpace)
	if !isRule || !complete || !slices.Contains([]string{"", "L", "U"}, r.fold) {
		return rule{}, "", errSyntax
	}
	r.text = "RULE:" + pattern + "/" + replacement + "/" + r.fold
	if r.pattern, r.whole, err = compile(pattern); err != nil {
		return rule{}, "", fmt.Errorf("%w; gregor takes RE2 syntax, which has no lookaround, backreferences, "+
			"possessive quantifiers or nested classes", err)
	}
	r.template, err = template(replacement, r.pattern)
	return r, rest, err
}

// cutAtSlash is strings.Cut at the first slash that no backslash escapes.
func cutAtSlash(text string) (before, after string, found bool) {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '/':
			return text[:i], text[i+1:], true
		}
	}
	return text, "", false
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

// template translates a replacement from Java's syntax to that of Regexp.Expand.
func template(replacement string, pattern *regexp.Regexp) (string, error) {
	var out strings.Builder
	for rest := replacement; rest != ""; {
		c := rest[0]
		rest = rest[1:]
		switch {
		case c == '\\': // cutAtSlash leaves none at the end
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
