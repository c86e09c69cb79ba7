package kafkaenv

import (
	"regexp"
	"strings"

	"gregor/internal/config"
)

// JAASFile returns a layer with the JAAS file that KAFKA_OPTS names, unless the settings name one.
func JAASFile(environ []string, settings map[string]string) (layer config.Layer, ok bool) {
	const key = "gregor.jaas.config.file"
	// A second "=" tells Java to read no other file, and the path may be a URL.
	option := regexp.MustCompile(`-Djava\.security\.auth\.login\.config==?("[^"]+"|'[^']+'|[^\s"']+)`)
	found := option.FindAllStringSubmatch(lookup(environ, "KAFKA_OPTS"), -1)
	if _, given := settings[key]; given || found == nil {
		return layer, false
	}
	path := strings.TrimPrefix(strings.Trim(found[len(found)-1][1], `"'`), "file:")
	return config.Layer{Origin: "KAFKA_OPTS", Kind: config.VariableLine, Values: map[string]string{key: path}}, true
}
