package gssapi

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/broker/internal/security/javaregexp"
	"gregor/internal/login/kerberos"
)

// RulesKey is the setting that has the Rules.
const RulesKey = "sasl.kerberos.principal.to.local.rules"

// Rules map principals to user names. The first rule that matches decides.
type Rules struct {
	defaultRealm string
	list         []rule
}

type rule struct {
	isDefault  bool
	components int
	format     string
	filter     *regexp.Regexp // nil matches all
	pattern    *regexp.Regexp // nil without a substitution
	template   string
	global     bool
	fold       string // "L", "U" or empty
}

// ParseRules parses the items of RulesKey. DEFAULT matches the principals of defaultRealm.
func ParseRules(items []string, defaultRealm string) (Rules, error) {
	if len(items) == 0 {
		return Rules{}, errors.New("without a rule nobody can log in; use DEFAULT")
	}
	rules := Rules{defaultRealm: defaultRealm}
	for i, text := range items {
		r, err := parseRule(text)
		if err != nil {
			return Rules{}, fmt.Errorf("rule %d: %w", i+1, err)
		}
		rules.list = append(rules.list, r)
	}
	return rules, nil
}

func parseRule(text string) (r rule, err error) {
	if text == "DEFAULT" {
		return rule{isDefault: true}, nil
	}
	syntax := regexp.MustCompile(`^RULE:\[(\d):([^\]]*)\](\([^)]*\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?)$`)
	parts := syntax.FindStringSubmatch(text)
	if parts == nil {
		return r, errors.New("expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/, optionally followed by " +
			"g and by /L or /U; commas separate the rules, and a filter cannot contain parentheses")
	}
	r = rule{components: int(parts[1][0] - '0'), format: parts[2], global: parts[7] != "", fold: parts[8]}
	if _, ok := expand(r.format, make([]string, 1+r.components)); !ok {
		return r, fmt.Errorf("the format %q may only refer to $0, the realm, and to components up to $%d", r.format, r.components)
	}
	if filter := parts[3]; filter != "" {
		if _, r.filter, err = javaregexp.Compile(filter[1 : len(filter)-1]); err != nil {
			return r, err
		}
	}
	if parts[4] != "" {
		if r.pattern, _, err = javaregexp.Compile(parts[5]); err == nil {
			r.template, err = javaregexp.Template(parts[6], r.pattern)
		}
	}
	return r, err
}

// expand replaces each $n with values[n].
func expand(format string, values []string) (string, bool) {
	pieces := strings.Split(format, "$")
	for i, piece := range pieces[1:] {
		rest := strings.TrimLeft(piece, "0123456789")
		n, err := strconv.Atoi(piece[:len(piece)-len(rest)])
		if err != nil || n >= len(values) {
			return "", false
		}
		pieces[1+i] = values[n] + rest
	}
	return strings.Join(pieces, ""), true
}

// Apply returns the user that a principal stands for.
func (rules Rules) Apply(p kerberos.Principal) (string, error) {
	values := append([]string{p.Realm}, p.Components...)
	// A separator within a name could make it pass a filter that is meant for another realm.
	if all := strings.Join(values, " "); len(values) < 2 || len(values) > 3 || strings.ContainsAny(all, "/@") || !utf8.ValidString(all) {
		return "", fmt.Errorf("the principal %q is neither NAME@REALM nor NAME/HOST@REALM", p)
	}
	for i, r := range rules.list {
		switch name, matches := r.apply(values, rules.defaultRealm); {
		case !matches:
		case name == "" || strings.ContainsAny(name, "/@"):
			return "", fmt.Errorf("rule %d of %s turns %q into %q, but a user name cannot be empty or contain / or @",
				i+1, RulesKey, p, name)
		default:
			return name, nil
		}
	}
	return "", fmt.Errorf("no rule of %s matches %q; add one (DEFAULT only covers the realm %q)", RulesKey, p, rules.defaultRealm)
}

func (r rule) apply(values []string, defaultRealm string) (name string, matches bool) {
	if r.isDefault {
		return values[1], defaultRealm != "" && values[0] == defaultRealm
	}
	if len(values) != 1+r.components {
		return "", false
	}
	if name, _ = expand(r.format, values); r.filter != nil && !r.filter.MatchString(name) {
		return "", false
	}
	switch name = r.substitute(name); r.fold {
	case "L":
		return strings.ToLower(name), true
	case "U":
		return strings.ToUpper(name), true
	}
	return name, true
}

func (r rule) substitute(name string) string {
	if r.pattern == nil {
		return name
	}
	if r.global {
		return r.pattern.ReplaceAllString(name, r.template)
	}
	match := r.pattern.FindStringSubmatchIndex(name)
	if match == nil {
		return name
	}
	return string(r.pattern.ExpandString([]byte(name[:match[0]]), r.template, name, match)) + name[match[1]:]
}
