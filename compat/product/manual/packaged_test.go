package manual

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestPackagedLinks follows the links of the manual as the archives and the packages have it, without the source.
func TestPackagedLinks(t *testing.T) {
	archive := t.TempDir()
	script := exec.CommandContext(t.Context(), "sh", "cmd/gregor/packaging/manual.sh", archive)
	script.Dir = root
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	visit(t, archive, map[string]page{}, "README.md")

	// A package has only the folder docs, under another name.
	installed := filepath.Join(t.TempDir(), "gregor")
	check(t, os.Rename(filepath.Join(archive, "docs"), installed))
	pages := map[string]page{}
	visit(t, installed, pages, "README.md")

	// The changelog has moved into the manual.
	const changelog = "CHANGELOG.md"
	if got, want := len(pages[changelog].links), len(readPage(t, root, changelog).links); got != want {
		t.Errorf("%s has %d of its %d links", changelog, got, want)
	}
	delete(pages, changelog)

	for name, packaged := range pages {
		source := readPage(t, root, "docs/"+name)
		for i, link := range source.links {
			source.links[i] = strings.Replace(link, "../"+changelog, changelog, 1)
		}
		within := slices.DeleteFunc(source.links, func(link string) bool {
			return strings.HasPrefix(link, strings.Repeat("../", 1+strings.Count(name, "/")))
		})
		if !slices.Equal(packaged.links, within) || !maps.Equal(packaged.code, source.code) {
			t.Errorf("%s has lost a link within the manual, or an example has changed", name)
		}
	}
	text, err := fs.ReadFile(os.DirFS(installed), "installation.md")
	check(t, err)
	if !strings.Contains(string(text), "(`compat/README.md` in the source)") {
		t.Error("installation.md does not say where the test suite's README is")
	}
}
