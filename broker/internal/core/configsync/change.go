package configsync

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
)

// One log line shows at most this many keys, and this many characters of a key or a value.
const maxLoggedKeys, maxLoggedLength = 50, 200

// Change is what happened to the keys of a node.
type Change struct {
	Before, After Keys
	// Public reports whether the value of a key may be logged. If it is nil, no value is.
	Public func(key string) bool
}

// AllPublic is Change.Public for keys that cannot hold a secret.
func AllPublic(string) bool { return true }

// Record returns an Edit that calls edit and notes its input and result in c.
func (c *Change) Record(edit Edit) Edit {
	return func(stored Keys) (_ Keys, err error) {
		c.Before = maps.Clone(stored)
		c.After, err = edit(stored)
		return c.After, err
	}
}

// Log writes one INFO line with the keys that were set or removed, unless there are none.
func (c *Change) Log(logger *slog.Logger, message string, subject, by slog.Attr) {
	changed := ChangedKeys(c.Before, c.After)
	if len(changed) == 0 {
		return
	}
	var set []any
	var removed []string
	for _, key := range changed[:min(len(changed), maxLoggedKeys)] {
		switch value, isSet := c.After[key]; {
		case !isSet:
			removed = append(removed, shorten(key))
		case c.Public != nil && c.Public(key):
			set = append(set, shorten(key), shorten(value))
		default:
			set = append(set, shorten(key), "[hidden]")
		}
	}
	attrs := []any{subject, slog.Group("set", set...)}
	if len(removed) > 0 {
		attrs = append(attrs, "removed", strings.Join(removed, ","))
	}
	if len(changed) > maxLoggedKeys {
		attrs = append(attrs, "more_keys", len(changed)-maxLoggedKeys)
	}
	logger.Info(message, append(attrs, by)...)
}

// LogExternal logs a change that was found in the metadata, which does not say who made it.
func (c *Change) LogExternal(logger *slog.Logger, path string) {
	c.Log(logger, "configuration changed by another broker or tool", slog.String("node", path), slog.Attr{})
}

func shorten(s string) string {
	if short := fmt.Sprintf("%.*s", maxLoggedLength, s); len(short) < len(s) {
		return short + "..."
	}
	return s
}
