package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file deals with slips that separate a password from its key, or join two lines.

// checkContinuation refuses a value that has swallowed a line with a secret, since any message about it would show
// that, or a line with a security key, which would protect nothing. first is the index of the value's first line, and
// next that of the line after its last.
func checkContinuation(key string, lines []string, first, next int) error {
	for i := first + 1; i < next; i++ {
		swallowed, _ := splitPair(trimLeft(lines[i]))
		isSecret := IsSecret(swallowed) || strings.HasSuffix(swallowed, ".password") || strings.HasSuffix(swallowed, ".secret")
		protects := slices.ContainsFunc(securityKeys(), func(security string) bool {
			ofListener := strings.HasPrefix(swallowed, listenerPrefix) && strings.HasSuffix(swallowed, "."+security)
			return swallowed == security || ofListener
		})
		if (isSecret && !IsSecret(key)) || (protects && strings.Contains(lines[i], "=")) {
			return fmt.Errorf("line %d ends in a backslash, which makes %s a part of the value of %s; remove the backslash",
				i, swallowed, key)
		}
	}
	return nil
}

// hideStrayPasswords replaces each unknown key that may be a password on a line of its own with the number of that
// line.
func (p *parsed) hideStrayPasswords() {
	lacksValue := map[int]bool{} // the lines of secrets
	for key, value := range p.Values {
		lacksValue[p.Lines[key]] = IsSecret(key) && value == ""
	}
	plain := regexp.MustCompile(`^[\w.-]*$`)
	var stray []string
	for key, value := range p.Values {
		// A password may have a separator in it, or end in the padding of Base64.
		isAlone := strings.Trim(value, "=") == "" && !strings.Contains(key, ".")
		suspect := isAlone || p.bare[key] || !plain.MatchString(key) || lacksValue[p.Lines[key]-1]
		// The keys of listeners, plugins and other products have several dots, and a separator after them.
		mayBeKey := strings.Count(key, ".") >= 2 && (!p.bare[key] || value != "" || strings.HasPrefix(key, listenerPrefix))
		if suspect && !mayBeKey && isUnknown(key) && !isKafkaAuthorizer(strings.TrimSpace(value)) {
			stray = append(stray, key)
		}
	}
	for _, key := range stray {
		name := fmt.Sprintf("[text of line %d]", p.Lines[key])
		p.Values[name], p.Lines[name] = "", p.Lines[key]
		delete(p.Values, key)
		delete(p.Lines, key)
		for i := range p.Repeated {
			if p.Repeated[i] == key {
				p.Repeated[i] = name
			}
		}
	}
}

// isUnknown reports whether a name is neither a key nor like one.
func isUnknown(name string) bool {
	intended, _ := intendedKey(name)
	return intended == "" && Nearest(name) == "" && topicCatalog().byName[name] == nil
}
