package topics

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
)

// This file has the rules for the keys that a mirror topic takes from its source.

// mirrorStateParts is how many parts of the value of topickey.Mirror come before the list of keys; see link.Topic.
const mirrorStateParts = 5

// MirroredKeys returns the keys whose effective values a mirror topic takes, even if they are defaults of the source.
func MirroredKeys() (names []string) {
	for _, key := range config.AllTopicKeys() {
		if key.Mirror == config.AlwaysCopied {
			names = append(names, key.Name())
		}
	}
	return names
}

// CopiedKeys returns the keys of a mirror topic that its link decides. The others belong to the users here.
func CopiedKeys(keys map[string]string) []string {
	copied := MirroredKeys()
	parts := strings.Split(keys[topickey.Mirror], "/")
	if len(parts) <= mirrorStateParts {
		return copied
	}
	for change := range strings.SplitSeq(parts[mirrorStateParts], ",") {
		if key, added := strings.CutPrefix(change, "+"); added {
			copied = append(copied, key)
		} else {
			copied = slices.DeleteFunc(copied, func(key string) bool { return change == "-"+key })
		}
	}
	return copied
}

// SetCopiedKeys stores the result of CopiedKeys, as its difference from MirroredKeys.
func SetCopiedKeys(keys map[string]string, copied []string) {
	var changes []string
	mirrored := MirroredKeys()
	for _, key := range copied {
		if !slices.Contains(mirrored, key) {
			changes = append(changes, "+"+key)
		}
	}
	for _, key := range mirrored {
		if !slices.Contains(copied, key) {
			changes = append(changes, "-"+key)
		}
	}
	slices.Sort(changes)
	parts := strings.Split(keys[topickey.Mirror], "/")
	if list := strings.Join(changes, ","); len(parts) > mirrorStateParts {
		parts[mirrorStateParts] = list
	} else {
		parts = append(parts, list)
	}
	keys[topickey.Mirror] = strings.TrimSuffix(strings.Join(parts, "/"), "/")
}

// CopiedChange is a change that a link wants to make to the keys of a mirror topic, which may not exist yet.
type CopiedChange struct {
	Topic         string
	Before, After map[string]string
	// Sibling returns the keys of another mirror topic of the same link, and nil for any other name.
	Sibling func(topic string) map[string]string
}

// CheckCopied returns why this cluster cannot take a change.
func (a *Admin) CheckCopied(ctx context.Context, c CopiedChange) error {
	settings := a.settings()
	next, err := settings.Topic(c.After)
	if err != nil {
		return err
	}
	previous, _ := settings.Topic(c.Before) // if it is invalid, every key counts as new
	return a.checkChange(ctx, &change{
		topic: c.Topic, by: byLink, before: c.Before, after: c.After, previous: &previous, next: &next,
		others: func(topic string) (map[string]string, error) { return c.Sibling(topic), nil },
	})
}

// withoutMirrored leaves out the keys that even the mirror of an internal topic takes as they are.
func withoutMirrored(keys map[string]string) map[string]string {
	mirrored, rest := MirroredKeys(), map[string]string{}
	for key, value := range keys {
		if !slices.Contains(mirrored, key) {
			rest[key] = value
		}
	}
	return rest
}
