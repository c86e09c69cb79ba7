package tlsconfig

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"gregor/broker/internal/security/javaregexp"
)

// principalRules is a value of ssl.principal.mapping.rules. The first rule that matches a subject decides.
type principalRules []rule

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

// parsePrincipalRules parses a comma-separated list of rules. Patterns may contain commas themselves.
func parsePrincipalRules(text string) (principalRules, error) {
	var rules principalRules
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
func (rules principalRules) Apply(subject string) (name, rule string, err error) {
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
	if r.pattern, r.whole, err = javaregexp.Compile(pattern); err != nil {
		return rule{}, "", err
	}
	r.template, err = javaregexp.Template(replacement, r.pattern)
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
