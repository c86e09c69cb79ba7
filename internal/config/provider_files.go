package config

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ReferencedFiles returns the files that a value's references to config providers may read. It also reports whether the
// value has no reference, and so stands in the configuration itself.
func ReferencedFiles(value string) (paths []string, literal bool) {
	references := reference().FindAllStringSubmatch(value, -1)
	for _, parts := range references {
		if path, key := parts[2], parts[3]; path != "" {
			paths = append(paths, path, filepath.Join(path, key))
		}
	}
	return paths, references == nil
}

// keepReference remembers the text of a key in a layer that overrides the earlier ones, if the key follows its files.
func (b *builder) keepReference(l Layer, name string) {
	text := l.Values[name]
	if l.resolved {
		text = l.references[name]
	}
	if followsFiles(name, text) {
		b.server.static.references[name] = text
	} else {
		delete(b.server.static.references, name)
	}
}

// followsFiles is true only for secrets. Any other setting, such as a retention, waits for a deliberate reload.
func followsFiles(name, text string) bool {
	if !strings.Contains(text, "${") || !IsSecret(name) || NeedsRestart(name, nil) || WithoutEffect(name) != "" {
		return false
	}
	paths, _ := ReferencedFiles(text)
	return len(paths) > 0 && !slices.ContainsFunc(paths, isStream)
}

// isStream reports whether a path is a pipe or a device, which can be read only once.
func isStream(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir() && !info.Mode().IsRegular()
}

// SecretFiles returns the paths that RereadSecrets may read.
func (s *Server) SecretFiles() (all []string) {
	for _, text := range s.static.references {
		paths, _ := ReferencedFiles(text)
		all = append(all, paths...)
	}
	return all
}

// RereadSecrets returns the configuration with the secrets that the files of config providers have now, or s itself if
// none has changed. A secret keeps its value if it needs a restart or cannot be read, so the result is valid with an
// error as well.
func (s *Server) RereadSecrets() (*Server, error) {
	if len(s.static.references) == 0 {
		return s, nil
	}
	static := s.Static()
	p := providers{settings: maps.Clone(static.Values), files: map[string]map[string]string{}}
	maps.Copy(p.settings, static.references)
	var unreadable error
	for _, name := range slices.Sorted(maps.Keys(static.references)) {
		value, err := p.expand(name)
		if err != nil {
			err = &ValueError{Key: name, Value: "[hidden]", Origin: static.where(name), Problem: err.Error()}
			unreadable = errors.Join(unreadable, err)
			continue
		}
		static.Values[name] = value
	}
	if maps.Equal(static.Values, s.static.Values) {
		return s, unreadable
	}
	dynamic := slices.DeleteFunc(slices.Clone(s.layers), Layer.isStatic)
	next, _, err := NewServer(append(dynamic, static)...)
	if err != nil {
		return s, errors.Join(unreadable, err)
	}
	return next, unreadable
}
