package policy

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	// designPage holds the only table of layers, so that what people read is what this test enforces.
	designPage = "docs/design/README.md"

	brokerAreas  = "broker/internal"
	commandAreas = "cmd/gregor/internal"
)

// layers maps the folder of each area to the folders of the other areas that it may import.
type layers map[string][]string

func readLayers(t *testing.T) layers {
	t.Helper()
	page, err := fs.ReadFile(repository(), designPage)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Layers\n")
	section, _, _ = strings.Cut(section, "\n## ")
	table, parent := layers{}, ""
	for _, row := range regexp.MustCompile("(?m)^\\| (\\*\\*In )?`(.+?)`.*\\|(.*)\\|$").FindAllStringSubmatch(section, -1) {
		isHeading, name, cell := row[1] != "", row[2], strings.TrimSpace(row[3])
		if isHeading {
			parent = name
			continue
		}
		var imports []string
		if cell == "any" {
			imports = slices.Collect(maps.Keys(table))
		} else {
			for lower := range strings.FieldsSeq(strings.ReplaceAll(cell, "`", "")) {
				if _, known := table[parent+"/"+lower]; !known {
					t.Fatalf("%s: %s may import %s, which is not an earlier row", designPage, name, lower)
				}
				imports = append(imports, parent+"/"+lower)
			}
		}
		table[parent+"/"+name] = imports
	}
	return table
}

// areaOf returns the folder of the area that a package belongs to, or "" if it belongs to none.
func areaOf(pkg string) string {
	for _, parent := range []string{brokerAreas, commandAreas} {
		if below, ok := strings.CutPrefix(pkg, parent+"/"); ok {
			name, _, _ := strings.Cut(below, "/")
			return parent + "/" + name
		}
	}
	switch {
	case within(pkg, "broker/internal/coordinator/groupcoord/group"):
		return brokerAreas + "/coordinator"
	case within(pkg, "broker/internal/offline/adopt"):
		return brokerAreas + "/offline"
	case within(pkg, "broker/"):
		return brokerAreas + "/core"
	}
	return ""
}

// allow reports whether the table lets the package in dir import pkg. It has no opinion on other trees.
func (l layers) allow(dir, pkg string) bool {
	from, to := areaOf(dir), areaOf(pkg)
	return from == to || path.Dir(from) != path.Dir(to) || slices.Contains(l[from], to)
}

func TestFolders(t *testing.T) {
	gitignore, err := fs.ReadFile(repository(), ".gitignore")
	if err != nil {
		t.Fatal(err)
	}
	folders := func(dir string) (names []string) {
		entries, err := fs.ReadDir(repository(), dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, entry := range entries {
			name := entry.Name()
			ignored := name[0] == '.' || slices.Contains(strings.Fields(string(gitignore)), path.Join("/", dir, name)+"/")
			if entry.IsDir() && !ignored {
				names = append(names, name)
			}
		}
		return names
	}
	allowed := []string{"broker", "cmd", "compat", "docs", "internal", "log", "testdata", "wire"}
	for _, name := range folders(".") {
		if !slices.Contains(allowed, name) {
			t.Errorf("%s is a new top-level folder\n\tfix: move it below one of %v", name, allowed)
		}
	}
	for dir, limit := range map[string]int{brokerAreas: 17, commandAreas: 6, "compat": 16, "internal": 12} {
		if names := folders(dir); len(names) > limit {
			t.Errorf("%s has %d folders, at most %d\n\tfix: move the new one below one of %v", dir, len(names), limit, names)
		}
	}
}

func TestAreasListTheirPackages(t *testing.T) {
	comments, packages := map[string]string{}, map[string]bool{}
	for _, f := range scan(t) {
		dir := path.Dir(f.name)
		if path.Base(f.name) == "doc.go" {
			comments[dir] = f.syntax.Doc.Text()
		}
		if !f.test && withinAny(dir, brokerAreas, commandAreas) {
			packages[dir] = true
		}
	}
	for area := range readLayers(t) {
		if comments[area] == "" {
			t.Errorf("%s is in %s, but has no doc.go that says what it is for", area, designPage)
		}
	}
	for pkg := range packages {
		if area := areaOf(pkg); !regexp.MustCompile(`\b` + path.Base(pkg) + `\b`).MatchString(comments[area]) {
			t.Errorf("%s/doc.go does not name %s\n\tfix: add it where a reader should meet it", area, pkg)
		}
	}
}

// A package needs a line of its own. The same word in another line is an accident.
func TestInternalListsItsPackages(t *testing.T) {
	comment, err := fs.ReadFile(repository(), "internal/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, f := range scan(t) {
		pkg, isShared := strings.CutPrefix(path.Dir(f.name), "internal/")
		if !isShared || f.test || seen[pkg] || strings.Contains(pkg, "internal/") {
			continue
		}
		seen[pkg] = true
		if !strings.Contains(string(comment), "//\t"+pkg+"  ") {
			t.Errorf("internal/doc.go has no line for %s\n\tfix: add it where a reader should meet it", pkg)
		}
	}
}

// Everything may import core, so packages would gather there if nothing stopped them.
func TestCoreHoldsOnlySharedPackages(t *testing.T) {
	const core = brokerAreas + "/core"
	users, isPublic := map[string]map[string]bool{}, map[string]bool{}
	for _, f := range scan(t) {
		dir := path.Dir(f.name)
		for _, imp := range f.syntax.Imports {
			pkg := strings.TrimPrefix(importPath(imp), "gregor/")
			if f.test || !within(pkg, core) {
				continue
			}
			if users[pkg] == nil {
				users[pkg] = map[string]bool{}
			}
			isPublic[pkg] = isPublic[pkg] || within(dir, "broker/") && !within(dir, brokerAreas)
			if area := areaOf(dir); area != core && area != "" {
				users[pkg][area] = true
			}
		}
	}
	for pkg, areas := range users {
		if !isPublic[pkg] && len(areas) < 2 {
			t.Errorf("%s is imported only by %v\n\tfix: move it there", pkg, slices.Collect(maps.Keys(areas)))
		}
	}
}
