package deps

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"

	"gregor/compat/internal/debian"
)

// Promtool returns the path of Prometheus's promtool: from PATH, or Debian's build, unpacked into the cache.
func Promtool(ctx context.Context) (string, error) {
	if path, err := exec.LookPath("promtool"); err == nil {
		return path, nil
	}
	// Up to Debian 12, the program is in the package prometheus.
	root, err := debian.Unpack(ctx, "prometheus", "apt-get download -q promtool || apt-get download -q prometheus")
	if err != nil {
		return "", fmt.Errorf("install promtool in PATH: %w", err)
	}
	return filepath.Join(root, "usr", "bin", "promtool"), nil
}
