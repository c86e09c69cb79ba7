package model

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// DefaultContext is the context of a subject that names none.
	DefaultContext = "."
	// globalScope holds the settings that apply to all contexts.
	globalScope = ":.__GLOBAL:"

	maxSubject = 1024 // bytes, with the context
	maxContext = 100
)

// Split returns the context of a subject, which begins with a dot, and the name within it.
func Split(subject string) (context, name string) {
	if !strings.HasPrefix(subject, ":.") {
		return DefaultContext, subject
	}
	context, name, _ = strings.Cut(subject[1:], ":")
	return context, name
}

// ContextOf returns the context of a subject.
func ContextOf(subject string) string {
	context, _ := Split(subject)
	return context
}

// Qualify returns the stored form of a subject, which is in the given context unless it names its own.
func Qualify(context, subject string) string {
	if strings.HasPrefix(subject, ":.") {
		if context, subject = Split(subject); context == DefaultContext && strings.HasPrefix(subject, ":.") {
			return ":.:" + subject // without the prefix it would move to another context
		}
	}
	if context == DefaultContext {
		return subject
	}
	return ":" + context + ":" + subject
}

// IsDefaults reports whether the scope of a setting is a whole context, and not one subject.
func IsDefaults(scope string) bool {
	_, name := Split(scope)
	return name == ""
}

// TopicOf returns the topic whose ACLs apply to a subject.
func TopicOf(subject string) string {
	_, name := Split(subject)
	for _, suffix := range [...]string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(name, suffix); ok && topic != "" {
			return topic
		}
	}
	return name
}

// CheckScope returns why no setting can be stored for a subject or a context.
func CheckScope(scope string) error {
	context, name := Split(scope)
	switch {
	case len(scope) > maxSubject || len(context) > maxContext:
		return InvalidSubject.Errorf("subject %.100q is too long; the limit is %d bytes, and %d for its context",
			scope, maxSubject, maxContext)
	case !utf8.ValidString(scope) || strings.ContainsFunc(scope, unicode.IsControl):
		return InvalidSubject.Errorf("subject %q has control characters or is not UTF-8; choose another name", scope)
	case name == "__GLOBAL" || name == "__EMPTY" || name == "*" || name == "." || name == ".." ||
		strings.HasPrefix(name, ":.") || strings.HasPrefix(name, ":*:"):
		return InvalidSubject.Errorf("subject %q is reserved; choose another name", scope)
	}
	return nil
}

// CheckSubject returns why no schema can be registered under a subject.
func CheckSubject(subject string) error {
	if IsDefaults(subject) || strings.HasPrefix(subject, globalScope) {
		return InvalidSubject.Errorf("%.300q can only have settings; write NAME or :.CONTEXT:NAME", subject)
	}
	return CheckScope(subject)
}
