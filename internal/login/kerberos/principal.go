package kerberos

import (
	"fmt"
	"slices"
	"strings"
)

// Principal is a name such as kafka/broker1.example.com@EXAMPLE.COM.
type Principal struct {
	Components []string
	Realm      string
}

// ParsePrincipal reads NAME[/INSTANCE][@REALM], in which a backslash escapes the next character. A principal without
// a realm gets defaultRealm, which may be empty.
func ParsePrincipal(text, defaultRealm string) (Principal, error) {
	var parts []string
	var part []byte
	hasRealm, valid := false, true
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text):
			i++
			part = append(part, text[i])
		case c == '\\' || c == '@' && hasRealm:
			valid = false
		case c == '@' || c == '/' && !hasRealm:
			parts, part, hasRealm = append(parts, string(part)), part[:0], c == '@'
		default:
			part = append(part, c)
		}
	}
	parts = append(parts, string(part))
	if !valid || slices.Contains(parts, "") {
		return Principal{}, fmt.Errorf("%q is not a Kerberos principal; write NAME@REALM or SERVICE/HOST@REALM", text)
	}
	if !hasRealm {
		return Principal{Components: parts, Realm: defaultRealm}, nil
	}
	last := len(parts) - 1
	return Principal{Components: parts[:last:last], Realm: parts[last]}, nil
}

// String returns the form that ParsePrincipal reads.
func (p Principal) String() string {
	var text []byte
	for i, component := range p.Components {
		if i > 0 {
			text = append(text, '/')
		}
		text = appendEscaped(text, component)
	}
	if p.Realm != "" {
		text = appendEscaped(append(text, '@'), p.Realm)
	}
	return string(text)
}

func appendEscaped(text []byte, part string) []byte {
	for _, c := range []byte(part) {
		if c == '\\' || c == '/' || c == '@' {
			text = append(text, '\\')
		}
		text = append(text, c)
	}
	return text
}

// Equal reports whether two principals are the same.
func (p Principal) Equal(q Principal) bool {
	return p.Realm == q.Realm && slices.Equal(p.Components, q.Components)
}

// EqualFold is Equal without regard to case, which is how Active Directory compares names.
func (p Principal) EqualFold(q Principal) bool {
	return strings.EqualFold(p.Realm, q.Realm) && slices.EqualFunc(p.Components, q.Components, strings.EqualFold)
}
