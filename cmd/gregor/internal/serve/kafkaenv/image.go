package kafkaenv

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/files/textfile"
)

// maxSecretSize limits a file with a password or a key.
const maxSecretSize = 1 << 20

// image derives settings from the variables that an image's start script reads.
type image struct {
	root    string // of the file system
	environ []string
	values  map[string]string // the settings of the environment, to which the derived ones are added
	lines   []config.Line     // their origins, the strongest first
	used    []string          // the variables that have had an effect
}

// take returns a variable, and notes that it is used.
func (i *image) take(name string) string {
	i.used = append(i.used, name)
	return strings.TrimSpace(lookup(i.environ, name))
}

// fill sets a key to what one of the image's own variables or files says, unless the environment sets it or the value
// is empty. A value that is overridden is recorded, because it would come up if the other variable were lost.
func (i *image) fill(key, value string) {
	switch {
	case value == "":
	case i.values[key] == "":
		i.set(config.AliasLine, key, value)
	default:
		i.lines = append(i.lines, config.Line{Kind: config.AliasLine, Key: key, Value: value})
	}
}

// assume is fill for a default of the image.
func (i *image) assume(key, value string) {
	if i.values[key] == "" {
		i.set(config.DerivedLine, key, value)
	}
}

func (i *image) set(kind config.LineKind, key, value string) {
	i.values[key] = value
	i.lines = slices.Insert(i.lines, 0, config.Line{Kind: kind, Key: key, Value: value})
}

// listeners returns the security protocol of each listener that gregor opens, by name in upper case.
func (i *image) listeners() map[string]string {
	mapped := map[string]string{}
	for _, pair := range words(strings.ToUpper(i.values["listener.security.protocol.map"])) {
		name, protocol, _ := strings.Cut(pair, ":")
		mapped[name] = protocol
	}
	protocols := map[string]string{}
	for _, address := range words(strings.ToUpper(cmp.Or(i.values["listeners"], i.values["advertised.listeners"]))) {
		name, _, _ := strings.Cut(address, "://")
		protocols[name] = cmp.Or(mapped[name], name)
	}
	for _, name := range words(strings.ToUpper(cmp.Or(i.values["controller.listener.names"], "CONTROLLER"))) {
		delete(protocols, name)
	}
	return protocols
}

func (i *image) usesTLS() bool {
	for _, protocol := range i.listeners() {
		if strings.HasSuffix(protocol, "SSL") {
			return true
		}
	}
	return false
}

// words splits a list as Bitnami's script does.
func words(list string) []string {
	return strings.Fields(strings.NewReplacer(",", " ", ";", " ").Replace(list))
}

// readSecret returns a file without the space and line ends around its text. variable is what has named it.
func readSecret(variable, path string) (string, error) {
	text, err := textfile.ReadFile(path, maxSecretSize)
	if err != nil {
		return "", fmt.Errorf("%s: %w; mount the file there, and let the broker's user read it", variable, err)
	}
	return strings.TrimSpace(text), nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !os.IsNotExist(err)
}
