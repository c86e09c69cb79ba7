package main

import (
	"fmt"
	"strings"

	"gregor/internal/config"
	"gregor/internal/meta"
)

// hideSecrets returns the data of a node without its passwords and keys. The node of a delegation token holds none:
// only a broker can derive the password from the id.
func hideSecrets(path string, data []byte) []byte {
	keys, _ := meta.DecodeConfig(data) // nil if it is not a configuration
	if keys == nil && len(data) > 0 && meta.MayHoldSecrets(path) {
		return fmt.Appendf(nil, "[%d bytes that may be secret]", len(data))
	}
	hidden := meta.MayHoldSecrets(path) && len(data) > 0 // encoding it again drops whatever is not a key
	for key, value := range keys {
		if isSecret(key, value) {
			keys[key], hidden = "[hidden]", true
		}
	}
	if hidden {
		return meta.EncodeConfig(keys)
	}
	return data
}

// isSecret also hides what looks like a secret of a Kafka plugin, whose keys gregor does not know.
func isSecret(key, value string) bool {
	key = strings.ToLower(key)
	for _, word := range []string{"password", "secret", "jaas", "credential", "user.info"} {
		if strings.Contains(key, word) {
			return true
		}
	}
	return config.IsSecret(key) || strings.HasPrefix(key, "scram-") || strings.Contains(value, "encryptedPassword:")
}
