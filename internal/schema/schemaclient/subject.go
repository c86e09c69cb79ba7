package schemaclient

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// Latest stands for the highest version of a subject that is not deleted.
const Latest = -1

// ParseVersion reads SUBJECT or SUBJECT:VERSION, where the version is a number or "latest". Without one, it is 0.
// Subjects may contain colons, so anything else after the last colon belongs to the subject.
func ParseVersion(text string) (sr.SubjectVersion, error) {
	context, name := splitContext(text)
	v := sr.SubjectVersion{Subject: text}
	if i := strings.LastIndexByte(name, ':'); i >= 0 {
		switch suffix := name[i+1:]; {
		case suffix == "latest" || suffix == "-1":
			v = sr.SubjectVersion{Subject: context + name[:i], Version: Latest}
		case strings.Trim(suffix, "0123456789") == "":
			n, err := strconv.ParseInt(suffix, 10, 32)
			if err != nil || n < 1 {
				return v, fmt.Errorf("the version in %.200q must be latest, or a number from 1 on", text)
			}
			v = sr.SubjectVersion{Subject: context + name[:i], Version: int(n)}
		}
	}
	if v.Subject == context {
		return v, fmt.Errorf("%.200q names no subject; write it like orders-value or orders-value:2", text)
	}
	return v, nil
}

// splitContext splits ":.context:name" after the second colon. A subject without a context is all name.
func splitContext(subject string) (context, name string) {
	if rest, ok := strings.CutPrefix(subject, ":."); ok {
		if _, name, ok := strings.Cut(rest, ":"); ok {
			return strings.TrimSuffix(subject, name), name
		}
	}
	return "", subject
}

// ReferencedSubject returns the subject that a reference means. Unless it names a context, it is in that of the subject
// that has the reference.
func ReferencedSubject(from string, reference sr.SchemaReference) string {
	if own, _ := splitContext(reference.Subject); own != "" {
		return reference.Subject
	}
	context, _ := splitContext(from)
	return context + reference.Subject
}
