package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/config"
	"gregor/internal/limits/quota"
)

// CheckNotPrincipal refuses a principal such as User:alice where a password or a quota needs the name of a user.
func CheckNotPrincipal(name string) error {
	if bare, ok := strings.CutPrefix(name, "User:"); ok {
		return errorf(kerr.InvalidRequest, "%.100q is a principal; give the name that the client logs in with: %.100s",
			name, bare)
	}
	return nil
}

// CheckUserName refuses a name that a new user must not have.
func CheckUserName(name string) error {
	if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) || strings.TrimSpace(name) != name {
		return errorf(kerr.InvalidRequest,
			"the name %.100q has a control character, invalid UTF-8 or a space around it; remove that", name)
	}
	if name == "ANONYMOUS" || name == "*" {
		return errorf(kerr.InvalidRequest, "the name %s has a meaning of its own in ACLs; choose another", name)
	}
	return CheckNotPrincipal(name)
}

// CheckUserManageable returns an error for a name that works for logins, but not in a quota or in a URL of the console.
func CheckUserManageable(name string) error {
	if slices.Contains([]string{quota.Default, ".", ".."}, name) {
		return errorf(kerr.InvalidRequest, "the name %q has a meaning of its own in quotas or paths; choose another", name)
	}
	return nil
}

// IsTopicKey reports whether topics have a setting of this name. Brokers store such a key without complaint.
func IsTopicKey(key string) bool {
	defaults, _, err := config.NewServer()
	set := map[string]string{key: ""} // a hidden key is described only if it is set
	return err == nil && len(defaults.DescribeTopic(set, []string{key})) > 0
}

// ParseQuota reads the value of a quota, whose unit has been converted.
func ParseQuota(kind quota.Kind, text string) (float64, error) {
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%v=%s: must be a number, or for a byte rate a size such as 10MiB", kind, text)
	case value <= 0:
		return 0, fmt.Errorf("%v=%s: must be greater than 0; for no limit, use gregor security quota delete",
			kind, text)
	case kind.Problem(value) != "":
		return 0, fmt.Errorf("%v=%s: %s", kind, text, kind.Problem(value))
	}
	return value, nil
}
