package activity

import (
	"cmp"
	"slices"
	"strings"
)

const (
	// MaxNamed limits the client ids, the hosts and the kinds of software that an application names.
	MaxNamed = 4
	// maxText limits the bytes of a name that a client has chosen.
	maxText = 255
)

// Clip returns a short copy of a name that a client has chosen. JSON does not change it, so all brokers sort it alike.
func Clip(text string) string { return strings.Clone(strings.ToValidUTF8(shorten(text), "\uFFFD")) }

func shorten(text string) string { return text[:min(len(text), maxText)] }

// FirstOfBoth returns the first MaxNamed names of two sorted lists. It changes neither, and may return the first.
func FirstOfBoth(a, b []string) []string {
	if !slices.ContainsFunc(b, func(name string) bool { return !slices.Contains(a, name) }) {
		return a
	}
	both := slices.Concat(a, b)
	slices.Sort(both)
	both = slices.Compact(both)
	return slices.Clone(both[:min(len(both), MaxNamed)])
}

// ApplicationOf drops the parts of a client id that tell instances apart, as in consumer-billing-3 and in the ids of
// Kafka Streams.
func ApplicationOf(clientID string) string {
	parts := strings.Split(dropUUIDs(clientID), "-")
	isNumber := func(part string) bool { return part != "" && strings.Trim(part, "0123456789") == "" }
	return cmp.Or(strings.Join(slices.DeleteFunc(parts, isNumber), "-"), clientID)
}

// dropUUIDs removes each UUID, with the hyphen or other separator before it.
func dropUUIDs(id string) string {
	const form = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
	isUUID := func(text string) bool {
		for i := range len(form) {
			if isHex := strings.IndexByte("0123456789abcdefABCDEF", text[i]) >= 0; !isHex && text[i] != '-' ||
				isHex != (form[i] == 'x') {
				return false
			}
		}
		return true
	}
	for i := 0; i+len(form) <= len(id); i++ {
		if isUUID(id[i:]) {
			return strings.TrimRight(id[:i], "-_.:") + dropUUIDs(id[i+len(form):])
		}
	}
	return id
}
