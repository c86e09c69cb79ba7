package policy

import (
	"cmp"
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
	return ""
}

// allow reports whether the table lets the package in dir import pkg. It has no opinion on other trees.
func (l layers) allow(dir, pkg string) bool {
	from, to := areaOf(dir), areaOf(pkg)
	return from == to || path.Dir(from) != path.Dir(to) || slices.Contains(l[from], to)
}

// folderOf returns the area of a package, or else its folder in internal or at the top.
func folderOf(pkg string) string {
	top, below, _ := strings.Cut(pkg, "/")
	if top == "internal" {
		name, _, _ := strings.Cut(below, "/")
		return path.Join(top, name)
	}
	return cmp.Or(areaOf(pkg), top)
}

// Go forbids only cycles of packages. Folders that import each other cannot be read in any order either.
func TestNoFolderImportsItsImporter(t *testing.T) {
	imports := map[string]map[string]string{} // for each pair of folders, a file that proves it
	for _, f := range scan(t) {
		from := folderOf(path.Dir(f.name))
		for _, imp := range f.syntax.Imports {
			pkg, ours := strings.CutPrefix(importPath(imp), "gregor/")
			if f.test || !ours || folderOf(pkg) == from {
				continue
			}
			if imports[from] == nil {
				imports[from] = map[string]string{}
			}
			imports[from][folderOf(pkg)] = f.name
		}
	}
	visited := map[string]bool{}
	var visit func(trail []string, folder string)
	visit = func(trail []string, folder string) {
		if i := slices.Index(trail, folder); i >= 0 {
			t.Errorf("%v import each other, as in %s\n\tfix: move what they share into the lowest of them",
				trail[i:], imports[trail[len(trail)-1]][folder])
		}
		if visited[folder] {
			return
		}
		visited[folder] = true
		for next := range imports[folder] {
			visit(append(trail, folder), next)
		}
	}
	for folder := range imports {
		visit(nil, folder)
	}
}

// Any other package below broker could be imported by programs, which would then depend on it.
func TestBrokerHasNoOtherPublicPackages(t *testing.T) {
	for _, f := range scan(t) {
		if dir := path.Dir(f.name); within(dir, "broker") && dir != "broker" && !withinAny(dir, brokerAreas, "broker/config") {
			t.Errorf("%s is public\n\tfix: move it into its area of %s", f.name, brokerAreas)
		}
	}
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
	for dir, limit := range map[string]int{brokerAreas: 17, commandAreas: 6, "compat": 16, "internal": 14} {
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
	users := map[string]map[string]bool{}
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
			if area := areaOf(dir); area != "" {
				users[pkg][area] = true
			}
		}
	}
	for pkg, areas := range users {
		if len(areas) < 2 {
			t.Errorf("%s is imported only by %v\n\tfix: move it there", pkg, slices.Collect(maps.Keys(areas)))
		}
	}
}
