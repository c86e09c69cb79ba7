package config

import (
	"cmp"
	"slices"
	"strings"
)

// IsFixed says that a broker key counts from the start on and cannot be set at run time. A listener's prefix
// lifts that for Kafka's keys, which a new listener may need, but not for gregor's own, which waive a protection.
func IsFixed(name string) bool {
	k := brokerCatalog().byName[name]
	if strings.HasPrefix(ofListener(name), "gregor.") {
		k = securityKeyOf(name)
	}
	return k != nil && !k.dynamic
}

// NeedsRestart reports whether one of the keys that a reload changes has to wait for the next start. A fixed key does
// not wait if its dynamic synonym changes too: otherwise, replacing log.retention.ms with log.retention.hours would
// put the default retention into force.
func NeedsRestart(name string, changed []string) bool {
	if isPluginKey(name) {
		return !isPluginSecret(name)
	}
	if !IsFixed(name) || name == allowUnsupported { // it arrives together with the keys that it allows
		return false
	}
	return !slices.ContainsFunc(changed, func(other string) bool {
		return !IsFixed(other) && slices.Contains(fallbacks(other), name)
	})
}

// CheckValue checks the value of a broker key by itself. The error is a *ValueError in Kafka's words; keys that are not known have none.
func CheckValue(name, value string) error {
	k := brokerCatalog().byName[name]
	if _, key, ok := isListenerLimit(name); ok {
		k = brokerCatalog().byName[key]
	} else if k == nil {
		k = securityKeyOf(name)
	}
	if k == nil {
		return nil
	}
	if k.idle == "" && reference().MatchString(value) {
		// Any client may set and describe these keys, and could read the broker's files and environment that way.
		if IsSecret(name) {
			value = "[hidden]"
		}
		return &ValueError{Key: name, Value: value, Problem: "Config providers are not used for dynamic values; give the value itself"}
	}
	if _, shown, problem := k.parse(value); problem != "" {
		return &ValueError{Key: name, Value: shown, Problem: problem}
	}
	return nil
}

// IsPerBroker says that a key can be set at run time for one broker only, not for all.
func IsPerBroker(name string) bool {
	switch name {
	case "listeners", "advertised.listeners", "listener.security.protocol.map", "principal.builder.class", "cordoned.log.dirs":
		return true
	}
	k := brokerCatalog().byName[name]
	return strings.HasPrefix(name, "listener.name.") || k != nil && k.dynamic && (strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl."))
}

// IsOfListener says that a key can be set at run time for one listener only.
func IsOfListener(name string) bool {
	k := brokerCatalog().byName[name]
	return k != nil && k.dynamic && (strings.HasPrefix(name, "ssl.keystore.") || strings.HasPrefix(name, "ssl.truststore.") || name == "ssl.key.password")
}

// IsSecret says that a key is a password, whatever its prefix and its case.
func IsSecret(name string) bool {
	for rest, more := strings.ToLower(name), true; more; _, rest, more = strings.Cut(rest, ".") {
		if k := brokerCatalog().byName[rest]; k != nil && k.typ == Password {
			return true
		}
	}
	return isPluginSecret(strings.ToLower(name))
}

// WithoutEffect says why a broker key has no effect, "" if it has one.
func WithoutEffect(name string) string {
	if k := cmp.Or(brokerCatalog().byName[name], securityKeyOf(name)); k != nil {
		return k.idle
	}
	if _, _, ok := isListenerLimit(name); ok || isProviderKey(name) || isPluginKey(name) {
		return ""
	}
	if text, ok := acceptedPrefix(name); ok {
		return text
	}
	text := "is not a key of Kafka or gregor"
	if near := Nearest(name); near != "" {
		text += "; did you mean " + near + "?"
	}
	return text
}

// ofListener is the key that listener.name.NAME.KEY is of, "" if name is no such one. Keys of mechanisms keep their prefix.
func ofListener(name string) string {
	rest, ok := strings.CutPrefix(name, "listener.name.")
	if !ok {
		return ""
	}
	_, key, _ := strings.Cut(rest, ".")
	if brokerCatalog().byName[key] == nil { // MECHANISM.sasl.jaas.config
		_, key, _ = strings.Cut(key, ".")
	}
	return key
}
