package controller

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol"
)

// CheckName says what is wrong with a topic name: nil or an *Error.
func CheckName(name string) error {
	if err := protocol.CheckTopicName(name); err != nil {
		return refuse(kerr.InvalidTopicException, "%v", err)
	}
	return nil
}

// UnifiedName is the form that two names must not share: metrics have '_' for '.'.
func UnifiedName(name string) string { return strings.ReplaceAll(name, ".", "_") }

// findSpellings adds the existing names to found that consist of prefix and of something with the unified form of rest.
// next returns the first existing name that is not less than its argument.
func findSpellings(next func(string) (string, error), prefix, rest string, found map[string]struct{}) error {
	i := strings.IndexAny(rest, "._")
	if i < 0 {
		name, err := next(prefix + rest)
		if name == prefix+rest {
			found[name] = struct{}{}
		}
		return err
	}
	for _, separator := range []string{".", "_"} {
		longer := prefix + rest[:i] + separator
		name, err := next(longer)
		if err == nil && strings.HasPrefix(name, longer) {
			err = findSpellings(next, longer, rest[i+1:], found)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
