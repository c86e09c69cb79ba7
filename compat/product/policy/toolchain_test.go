package policy

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A toolchain line, or a go line with a later patch, makes an installed Go of the right release download another one.
func TestModulesAskForNoToolchain(t *testing.T) {
	directives := regexp.MustCompile(`(?m)^(go|toolchain) \S+`)
	read := func(name string) []string {
		text, err := fs.ReadFile(repository(), name)
		if err != nil {
			t.Fatal(err)
		}
		return directives.FindAllString(string(text), -1)
	}
	want := read("go.mod")
	if len(want) != 1 || !strings.HasSuffix(want[0], ".0") {
		t.Fatalf("go.mod has %q\n\tfix: keep only the go line, with the first version of a release", want)
	}
	err := fs.WalkDir(repository(), "compat", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case d.Name() == "go.mod" && !slices.Equal(read(name), want):
			t.Errorf("%s has %q\n\tfix: keep only %q, as in the main module", name, read(name), want[0])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
