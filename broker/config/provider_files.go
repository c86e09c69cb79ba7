package config

import "path/filepath"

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
