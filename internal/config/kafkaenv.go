package config

import (
	"slices"
	"strings"
)

// KafkaEnvironment makes a layer of those of os.Environ's variables that Kafka's container images read as settings:
// KAFKA_LOG_DIRS (Apache, Confluent) and the stronger KAFKA_CFG_LOG_DIRS (Bitnami) are log.dirs. In a name, "_" stands
// for ".", "__" for "_" and "___" for "-". It also returns the names that it used, and those that match no key.
func KafkaEnvironment(environ []string) (layer Layer, used, unknown []string) {
	plain, bitnami := Layer{Kind: VariableLine, Values: map[string]string{}}, Layer{Values: map[string]string{}}
	separators := strings.NewReplacer("___", "-", "__", "_", "_", ".")
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(entry, "=")
		rest, ok := strings.CutPrefix(name, "KAFKA_")
		if !ok || serviceVariable().MatchString(entry) {
			continue
		}
		target := plain
		if rest, ok = strings.CutPrefix(rest, "CFG_"); ok {
			target = bitnami
		}
		key := separators.Replace(strings.ToLower(rest))
		// Bitnami spells the listeners SASL_SSL and SASL_PLAINTEXT with one underscore.
		if rest, ok := strings.CutPrefix(key, "listener.name.sasl."); ok && brokerCatalog().byName[ofListener(key)] == nil {
			if joined := "listener.name.sasl_" + rest; brokerCatalog().byName[ofListener(joined)] != nil {
				key = joined
			}
		}
		if brokerCatalog().byName[key] == nil && ofListener(key) == "" && !isProviderKey(key) {
			unknown = append(unknown, name)
			if !strings.HasPrefix(name, "KAFKA_TLS_") { // Bitnami's own
				target.keepMistyped(key, strings.TrimSpace(value))
			}
			continue
		}
		target.Values[key] = strings.TrimSpace(value)
		used = append(used, name)
	}
	layer = Layer{Origin: "KAFKA_ variables", Kind: VariableLine, Values: Merge(bitnami, plain)}
	isInEffect := func(line Line) bool { return layer.Values[line.Key] == line.Value }
	layer.addOverridden(slices.DeleteFunc(plain.lines(), isInEffect))
	return layer, used, unknown
}
