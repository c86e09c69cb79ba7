package manual

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// releasedLinks are the pages that the messages, alerts and charts of each release name. Those stay in use long after
// the manual has changed, so add those of each new release, and never remove one. Release 0.1 names none.
var releasedLinks = map[string][]string{
	"0.2": {"docs/data-directories.md"},
	"0.3": {"docs/operations/data-directories.md", "docs/operations/kubernetes.md"},
}

func TestLinksOfReleases(t *testing.T) {
	pages := map[string]page{}
	for release, links := range releasedLinks {
		for _, link := range links {
			follow(t, pages, "release "+release, link)
		}
	}
}

// TestLinksInTheSource covers messages, problems, alerts, the console, the chart and comments.
func TestLinksInTheSource(t *testing.T) {
	patterns := []*regexp.Regexp{
		regexp.MustCompile(`docs/([\w/-]+\.md(?:#[\w-]+)?)`),
		regexp.MustCompile(`Page: +"([\w/-]+\.md(?:#[\w-]+)?)`),
	}
	pages, source := map[string]page{}, os.DirFS(root)
	for _, folder := range []string{"broker", "cmd", "docs", "internal", "log", "wire"} {
		check(t, fs.WalkDir(source, folder, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() || path.Ext(name) == ".md" || strings.Contains(name, "/testdata/") {
				return err
			}
			text, err := fs.ReadFile(source, name)
			for _, pattern := range patterns {
				for _, m := range pattern.FindAllSubmatch(text, -1) {
					follow(t, pages, name, "docs/"+string(m[1]))
				}
			}
			return err
		}))
	}
	if len(pages) == 0 {
		t.Error("found no links")
	}
}

func follow(t *testing.T, pages map[string]page, from, link string) {
	t.Helper()
	name, anchor, _ := strings.Cut(link, "#")
	if _, err := fs.Stat(os.DirFS(root), name); err != nil {
		t.Errorf("%s names %s: %v", from, link, err)
		return
	}
	visit(t, root, pages, name)
	if anchor != "" && !slices.Contains(pages[name].anchors, anchor) {
		t.Errorf("%s names %s, but the headings there are %v", from, link, pages[name].anchors)
	}
}
