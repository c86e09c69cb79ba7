package ui

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"
)

func TestAssetsAreCompressedAndRevalidated(t *testing.T) {
	route := NewShell().Routes()[0]
	get := func(file string, header http.Header) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), request("/static/"+file)
		r.SetPathValue("file", file)
		r.Header = header
		if err := route.Handle(w, r); err != nil {
			t.Fatal(err)
		}
		return w
	}
	plain := get("style.css", nil)
	gzipped := get("style.css", http.Header{"Accept-Encoding": {"gzip, br"}})
	reader, err := gzip.NewReader(gzipped.Body)
	if err != nil {
		t.Fatal(err)
	}
	if body, err := io.ReadAll(reader); err != nil || string(body) != plain.Body.String() {
		t.Errorf("the compressed file differs from the plain one (%v)", err)
	}
	tag := plain.Header().Get("ETag")
	if w := get("style.css", http.Header{"If-None-Match": {tag}}); w.Code != http.StatusNotModified {
		t.Errorf("a file with a known ETag has status %d", w.Code)
	}
	if w := get("live.js", http.Header{"If-None-Match": {tag}}); w.Code != http.StatusOK {
		t.Errorf("a file with another ETag has status %d", w.Code)
	}
	if w := get("../templates/error.html", nil); w.Code != http.StatusNotFound {
		t.Errorf("a file outside static has status %d", w.Code)
	}
}

// TestFilesOfAllPages reads the templates and static files of this package and of those beside it.
func TestFilesOfAllPages(t *testing.T) {
	const maxLines = 400
	forbidden := regexp.MustCompile(`<style|\sstyle=|\son[a-z]+="|innerHTML|@import|(src|href)="(https?:)?//`)
	console := os.DirFS("..")
	for _, pattern := range []string{"*/static/*", "*/templates/*.html", "*/templates/*/*.html"} {
		names, _ := fs.Glob(console, pattern)
		if len(names) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, name := range names {
			content, err := fs.ReadFile(console, name)
			if err != nil {
				t.Fatal(err)
			}
			if lines := bytes.Count(content, []byte("\n")); lines > maxLines {
				t.Errorf("%s has %d lines; the limit is %d", name, lines, maxLines)
			}
			if found := forbidden.Find(content); found != nil {
				t.Errorf("%s contains %q; pages have no inline code and load nothing from other hosts", name, found)
			}
		}
	}
}
