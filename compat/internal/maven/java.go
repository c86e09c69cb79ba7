package maven

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"gregor/compat/deps"
)

// JavaFor returns the path of the launcher that runs a class path.
func JavaFor(ctx context.Context, classPath string) (string, error) {
	if needsJava17(classPath) {
		return deps.Java17(ctx)
	}
	return exec.LookPath("java")
}

// needsJava17 reports whether a class path has a Kafka before 3.9. Its SASL calls Subject.getSubject, which throws
// from Java 24 on.
func needsJava17(classPath string) bool {
	return slices.ContainsFunc(filepath.SplitList(classPath), func(entry string) bool {
		dir, isFolder := strings.CutSuffix(entry, "*")
		old, _ := filepath.Glob(dir + "kafka-clients-[0-2].*.jar") // the patterns are valid
		recent, _ := filepath.Glob(dir + "kafka-clients-3.[0-8].*.jar")
		return isFolder && len(old)+len(recent) > 0
	})
}
