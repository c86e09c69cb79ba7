package pagetest

import (
	"os"
	"strings"
	"testing"
)

// Page is a page whose introduction is written by hand, and whose rest is generated.
type Page struct {
	File    string // relative to the test's package
	Package string // the argument of go generate that writes the page
}

// Check fails unless the generated part of the page is text. With update, it writes that part instead.
func (p Page) Check(t testing.TB, text string, update bool) {
	t.Helper()
	got, err := os.ReadFile(p.File)
	if err != nil {
		t.Fatal(err)
	}
	marker := "<!-- The rest is written by go generate " + p.Package + ". -->\n"
	introduction, _, _ := strings.Cut(string(got), marker)
	switch want := introduction + marker + text; {
	case update:
		if err := os.WriteFile(p.File, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(got) != want:
		t.Errorf("%s is out of date; run go generate %s", p.File, p.Package)
	}
}
