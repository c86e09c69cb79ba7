package declared

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ReadFile reads a file or a folder of files, and the passwords and schemas that they name.
func ReadFile(path string, getenv func(string) string) (*State, error) {
	return ReadFiles([]string{path}, nil, getenv)
}

// ReadFiles reads files and folders as one state, in the given order. The path - means stdin, unless that is nil.
func ReadFiles(paths []string, stdin io.Reader, getenv func(string) string) (*State, error) {
	return newReader(getenv).readAll(paths, stdin)
}

// Read is ReadFile for a stream with that name.
func Read(in io.Reader, name string, getenv func(string) string) (*State, error) {
	r := newReader(getenv)
	if err := r.read(in, name); err != nil {
		return nil, err
	}
	return &r.state, nil
}

func newReader(getenv func(string) string) *reader {
	return &reader{getenv: getenv, seen: map[string]position{}, opened: map[string]bool{}}
}

func (r *reader) readAll(paths []string, stdin io.Reader) (*State, error) {
	for _, path := range paths {
		var err error
		if path == "-" && stdin != nil {
			err = r.read(stdin, "stdin")
		} else if info, _ := os.Stat(path); info != nil && info.IsDir() {
			err = r.readFolder(path)
		} else {
			err = r.readFile(path)
		}
		if err != nil {
			return nil, err
		}
	}
	return &r.state, nil
}

// readFolder reads the JSON files last, so that it knows which of them are schemas that an entry names.
func (r *reader) readFolder(folder string) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return unreadable(err)
	}
	var yamlFiles, jsonFiles []string
	for _, entry := range entries {
		// Editors hide their lock files, and Kubernetes the folder into which the files of a ConfigMap link.
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			continue
		}
		switch strings.ToLower(filepath.Ext(path)) {
		case ".yaml", ".yml":
			yamlFiles = append(yamlFiles, path)
		case ".json":
			jsonFiles = append(jsonFiles, path)
		}
	}
	if len(yamlFiles)+len(jsonFiles) == 0 {
		return place(folder).errorf("the folder has no .yaml, .yml or .json file; name the folder that has the files")
	}
	for _, path := range slices.Concat(yamlFiles, jsonFiles) {
		if err := r.readFile(path); err != nil {
			return err
		}
	}
	return nil
}

// readFile skips a file that has been read already, as a state or for an entry.
func (r *reader) readFile(path string) error {
	if r.opened[absolute(path)] {
		return nil
	}
	r.opened[absolute(path)] = true
	f, err := os.Open(path)
	if err != nil {
		return unreadable(err)
	}
	defer f.Close()
	return r.read(f, path)
}

func unreadable(err error) error { return fmt.Errorf("cannot read the declared state: %w", err) }

// absolute does not follow links, because Kubernetes replaces their targets.
func absolute(path string) string {
	resolved, _ := filepath.Abs(path)
	return cmp.Or(resolved, path)
}
