package inventory

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestEveryKindHasAnAnswerOnEveryPath(t *testing.T) {
	own := parsePackage(t, ".")
	kinds, paths := own.constantsOf("Kind"), own.constantsOf("Path")
	if len(kinds) != len(Kinds()) || len(paths) != len(Paths()) {
		t.Errorf("Kinds must list all of %q, and Paths all of %q", kinds, paths)
	}
	for _, k := range kinds {
		for _, p := range paths {
			c := Of(Kind(k), Path(p))
			if c.Fate == 0 || c.Fate != Carried && c.Sentence == "" || c.Fate == WhenAsked && c.Flag == "" {
				t.Errorf("%s has no complete answer for %s: %+v", p, k, c)
			}
		}
	}
}

func TestNoAnswerIsADefault(t *testing.T) {
	for _, p := range Paths() {
		if Of("new", p).Fate != 0 {
			t.Errorf("%s answers for a kind that nobody has thought about; list the kinds", p)
		}
	}
}

// TestEveryNodeIsDeclared reads the source, since no single run creates all kinds of nodes.
func TestEveryNodeIsDeclared(t *testing.T) {
	found := map[string]string{}
	err := filepath.WalkDir("../../../broker", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if entry.Name() == "testkit" || entry.Name() == "testdata" || strings.HasSuffix(dir, "test") {
			return fs.SkipDir
		}
		for _, node := range parsePackage(t, dir).nodes() {
			found[strings.TrimSuffix(node, "/")] = dir
		}
		return nil
	})
	if err != nil || found["/gregor/mirrors"] == "" || found["/config/groups"] == "" {
		t.Fatalf("the search has found only %v: %v", found, err)
	}
	partsOfPaths := []string{"/brokers", "/cluster", "/config", "/gregor", "/acl_changes_"}
	// These are files.
	delete(found, "/proc/net/route")
	delete(found, "/proc/sys/kernel/random/boot_id")
	// The chart keeps its settings in these.
	delete(found, "/etc/gregor/config")
	delete(found, "/dev/shm/server.properties")
	for node, dir := range found {
		if _, declared := KindsAt(node); !declared && !slices.Contains(partsOfPaths, node) {
			t.Errorf("%s has the node %s; declare in places.go whose state it holds", dir, node)
		}
	}
}

// sourcePackage is the code of a folder, without its tests.
type sourcePackage struct {
	files     []*ast.File
	constants map[string]*ast.ValueSpec
	usesTree  bool
}

func parsePackage(t *testing.T, dir string) sourcePackage {
	p := sourcePackage{constants: map[string]*ast.ValueSpec{}, usesTree: filepath.Base(dir) == "meta"}
	names, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		p.files = append(p.files, file)
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ImportSpec:
				p.usesTree = p.usesTree || n.Path.Value == `"gregor/internal/meta"`
			case *ast.ValueSpec:
				if len(n.Values) == 1 {
					p.constants[n.Names[0].Name] = n
				}
			case *ast.BlockStmt:
				return false
			}
			return true
		})
	}
	return p
}

func (p sourcePackage) constantsOf(typeName string) (values []string) {
	for _, spec := range p.constants {
		if spec.Type != nil && types.ExprString(spec.Type) == typeName {
			value, _ := p.prefix(spec.Values[0])
			values = append(values, value)
		}
	}
	return values
}

// prefix returns the constant beginning of a string expression, and whether that is all of it.
func (p sourcePackage) prefix(n ast.Node) (text string, whole bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.Ident:
		if spec := p.constants[n.Name]; spec != nil {
			return p.prefix(spec.Values[0])
		}
	case *ast.BinaryExpr:
		if text, whole = p.prefix(n.X); whole && n.Op == token.ADD {
			rest, whole := p.prefix(n.Y)
			return text + rest, whole
		}
	}
	return text, false
}

// nodes returns the strings that look like paths in the metadata.
func (p sourcePackage) nodes() (paths []string) {
	isPath := regexp.MustCompile(`^/gregor/\S*$`)
	if p.usesTree {
		isPath = regexp.MustCompile(`^/[a-z]\S*$`)
	}
	for _, file := range p.files {
		ast.Inspect(file, func(n ast.Node) bool {
			if text, _ := p.prefix(n); isPath.MatchString(text) {
				paths = append(paths, text)
			}
			switch n := n.(type) {
			case *ast.CallExpr: // these look for parts of paths
				return !strings.HasPrefix(types.ExprString(n.Fun), "strings.")
			case *ast.BinaryExpr:
				return false
			}
			return true
		})
	}
	for _, resource := range p.constantsOf("ResourceKind") {
		paths = append(paths, "/config/"+resource)
	}
	return paths
}
