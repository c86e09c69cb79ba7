package clientconfig

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"

	"gregor/internal/config"
)

// file is a parsed client.properties.
type file struct {
	path string
	config.Properties
	// written are the values as the file has them, with their references to config providers.
	written     map[string]string
	overridden  map[string]string // the values of the file that the command line has replaced
	javaOptions string
	getenv      func(string) string
}

// readFile applies the overrides to the settings of a file. With overrides, path may be empty.
func readFile(path string, overrides map[string]string, getenv func(string) string) (f file, err error) {
	f = file{path: "the command line"}
	f.Values, f.Lines = map[string]string{}, map[string]int{}
	if path != "" || len(overrides) == 0 {
		if f, err = parseFile(path); err != nil {
			return f, err
		}
	}
	f.overridden = map[string]string{}
	for key, value := range overrides {
		f.overridden[key] = f.get(key)
		f.Values[key] = value
		delete(f.Lines, key)
	}
	f.written, f.javaOptions, f.getenv = maps.Clone(f.Values), getenv("KAFKA_OPTS"), getenv
	if err := f.resolveReferences(isOfConnection); err != nil {
		return f, err
	}
	return f, f.translateLibrdkafka()
}

func parseFile(path string) (file, error) {
	r, err := os.Open(path)
	if err != nil {
		return file{}, fmt.Errorf("cannot read the client configuration: %w", err)
	}
	defer r.Close()
	properties, err := config.ParseProperties(r)
	if err != nil {
		// The parser quotes a malformed escape, which may be part of a password.
		if place, _, quoted := strings.Cut(err.Error(), `"`); quoted {
			return file{}, fmt.Errorf(`%s %smalformed \u escape; write a backslash as \\`, path, place)
		}
		return file{}, fmt.Errorf("%s: %w", path, err)
	}
	if len(properties.Values) == 0 { // a secret store that failed must not lead to a plaintext connection
		return file{}, fmt.Errorf("%s has no settings; for no TLS, write security.protocol=PLAINTEXT", path)
	}
	return file{path: path, Properties: properties}, nil
}

// get trims the value, as Kafka does even for passwords.
func (f file) get(key string) string { return strings.TrimSpace(f.Values[key]) }

func (f file) list(key string) []string {
	return strings.FieldsFunc(f.Values[key], func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// place says where a key is, for errors.
func (f file) place(key string) string {
	if line, ok := f.Lines[key]; ok {
		return fmt.Sprintf("%s line %d: %s", f.path, line, key)
	}
	return f.path + ": " + key
}

func (f file) errorf(key, format string, args ...any) error {
	return fmt.Errorf("%s: %w", f.place(key), fmt.Errorf(format, args...))
}

// resolveReferences replaces references to config providers in the settings whose keys are wanted.
func (f file) resolveReferences(wanted func(key string) bool) error {
	if f.get("config.providers") == "" {
		return nil
	}
	// The broker's providers do the work, on a key that takes any text.
	const carrier = "ssl.key.password"
	settings := maps.Clone(f.Values)
	maps.DeleteFunc(settings, func(key, _ string) bool { return !strings.HasPrefix(key, "config.providers") })
	for _, key := range slices.Sorted(maps.Keys(f.Values)) {
		if !wanted(key) || !strings.Contains(f.Values[key], "${") {
			continue
		}
		settings[carrier] = f.Values[key]
		resolved, _, err := config.NewServer(config.Layer{Values: settings})
		if wrong, ok := errors.AsType[*config.ValueError](err); ok {
			err = errors.New(strings.Replace(wrong.Problem, "the broker's process", "this command", 1))
		}
		if err != nil {
			return f.errorf(key, "the config providers cannot supply it: %w", err)
		}
		f.Values[key] = resolved.Lookup("", "", carrier).Value
	}
	return nil
}
