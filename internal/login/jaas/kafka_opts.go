package jaas

import (
	"regexp"
	"strings"
)

// SystemProperty returns the value of the last -Dname=value in options. A value with spaces may be quoted.
func SystemProperty(options, name string) (value string, ok bool) {
	option := regexp.MustCompile(`(?:^|[\s"'])-D` + regexp.QuoteMeta(name) + `=(=?)(?:"([^"]*)"|'([^']*)'|([^\s"']*))`)
	for _, match := range option.FindAllStringSubmatch(options, -1) {
		value, ok = strings.Join(match[1:], ""), true
	}
	return value, ok
}

// ConfigFile returns the path of the JAAS file that options name, or "".
func ConfigFile(options string) string {
	value, _ := SystemProperty(options, "java.security.auth.login.config")
	// A second "=" tells Java to read no other file, and the path may be a URL.
	return strings.TrimPrefix(strings.TrimPrefix(value, "="), "file:")
}
