package javaopts

import (
	"regexp"
	"strings"
)

// Property returns the value of the last -Dname=value in options. A value with spaces may be quoted.
func Property(options, name string) (value string, ok bool) {
	option := regexp.MustCompile(`(?:^|[\s"'])-D` + regexp.QuoteMeta(name) + `=(=?)(?:"([^"]*)"|'([^']*)'|([^\s"']*))`)
	for _, match := range option.FindAllStringSubmatch(options, -1) {
		value, ok = strings.Join(match[1:], ""), true
	}
	return value, ok
}

// JAASFile returns the path of the JAAS file that options name, or "".
func JAASFile(options string) string {
	value, _ := Property(options, "java.security.auth.login.config")
	// A second "=" tells Java to read no other file, and the path may be a URL.
	return strings.TrimPrefix(strings.TrimPrefix(value, "="), "file:")
}
