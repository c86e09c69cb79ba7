package admin

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/quota"
)

// MayDeleteRecords reports whether a change of a topic or broker key can make the brokers delete records.
func MayDeleteRecords(key string) bool {
	return strings.Contains(key, "retention") || strings.HasSuffix(key, "cleanup.policy")
}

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
	if slices.Contains([]string{"ANONYMOUS", "*", quota.Default, ".", ".."}, name) {
		return errorf(kerr.InvalidRequest,
			"the name %q has a meaning of its own in ACLs, quotas or the metadata; choose another", name)
	}
	return CheckNotPrincipal(name)
}
