package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

func (b *builder) logDir() {
	name := "log.dirs"
	dirs := b.server.list(name)
	if b.server.values[name] == nil {
		name = "log.dir"
		dirs = b.server.list(name)
	}
	switch {
	case len(dirs) == 0:
		b.fail(name, "is empty; allowed: paths of directories")
	case repeatedDir(dirs) != "":
		b.fail(name, "has "+repeatedDir(dirs)+" twice")
	default:
		b.server.LogDir, b.server.LogDirs = dirs[0], dirs
	}
	for _, dir := range dirs {
		if mistake := pathMistake(dir); mistake != "" {
			b.warn(name, fmt.Sprintf("puts data into a directory named %q: %s", dir, mistake))
		}
	}
}

// pathMistake explains a path that is valid, and that Kafka also takes literally, but that is unlikely to be meant.
func pathMistake(dir string) string {
	switch {
	case len(dir) > 1 && dir[1] == ':' && filepath.VolumeName(dir) == "":
		return "replace the Windows path with one of this machine"
	case strings.ContainsAny(dir[:1], `"'[`):
		return "remove the quotes or brackets"
	case strings.Contains(dir, " #"), strings.Contains(dir, "\t#"):
		return "a comment needs a line of its own"
	case dir[0] == '~', strings.Contains(dir, "$"):
		return "~ and shell variables are not expanded; write the full path"
	case strings.Contains(dir, " /"), strings.Contains(dir, ";"), strings.Index(dir, ":/") > 1:
		return "separate directories with commas"
	}
	return ""
}

// repeatedDir is a directory that is there twice, "" if none is.
func repeatedDir(dirs []string) string {
	seen := make(map[string]bool)
	for _, d := range dirs {
		if clean := filepath.Clean(d); seen[clean] {
			return d
		} else {
			seen[clean] = true
		}
	}
	return ""
}

func (b *builder) cordonedLogDirs() {
	s := b.server
	cordoned := s.list("cordoned.log.dirs")
	if slices.Equal(cordoned, []string{"*"}) {
		s.CordonedLogDirs = s.LogDirs
		return
	}
	for _, dir := range cordoned {
		i := slices.IndexFunc(s.LogDirs, func(d string) bool { return absolute(d) == absolute(dir) })
		if i < 0 {
			b.fail("cordoned.log.dirs", dir+" is not in log.dirs; allowed: * alone, or any of "+format(s.LogDirs))
			return
		}
		s.CordonedLogDirs = append(s.CordonedLogDirs, s.LogDirs[i])
	}
}

// absolute is the form in which DescribeLogDirs shows a directory, and so the form that operators copy.
func absolute(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return filepath.Clean(dir)
}
