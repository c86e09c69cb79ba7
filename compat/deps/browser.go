package deps

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// axePackage checks the accessibility of a page from inside the browser.
const axePackage = "axe-core@4.14.2"

// headlessShell is Chromium without its own user interface, which costs CPU even when nobody sees it.
const headlessShell = "chromium-headless-shell"

// Chromium returns the browser that GREGOR_COMPAT_CHROMIUM names or that is in PATH, and otherwise installs Debian's.
func Chromium(ctx context.Context) (string, error) {
	if path := os.Getenv("GREGOR_COMPAT_CHROMIUM"); path != "" {
		return exec.LookPath(path)
	}
	for _, program := range []string{headlessShell, "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(program); err == nil {
			return path, nil
		}
	}
	return system(ctx, headlessShell, headlessShell)
}

// Axe returns the path of axe-core's script.
func Axe(ctx context.Context) (string, error) {
	modules, err := npm(ctx, axePackage)
	return filepath.Join(modules, "axe-core", "axe.min.js"), err
}
