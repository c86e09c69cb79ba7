package deps

import (
	"context"
	"path/filepath"
)

// Java17 returns the path of Java 17's launcher: the system's, or conda-forge's build in the cache.
func Java17(ctx context.Context) (string, error) {
	if found, _ := filepath.Glob("/usr/lib/jvm/*-17-*/bin/java"); len(found) > 0 { // the pattern is valid
		return found[0], nil
	}
	bin, err := condaInstall(ctx, "openjdk=17")
	return filepath.Join(bin, "java"), err
}
