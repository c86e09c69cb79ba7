package manual

import (
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"
)

const root = "../../.."

// page is what the tests need of a Markdown file.
type page struct {
	anchors []string
	links   []string
	code    map[scope]string // fenced blocks, joined
}

// scope selects the blocks of one language. The section is the anchor of a second-level heading, or empty for all.
type scope struct{ section, language string }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readPage(t *testing.T, dir, name string) page {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(dir, name))
	check(t, err)
	markdown := goldmark.New(goldmark.WithParserOptions(parser.WithAutoHeadingID()))
	document := markdown.Parser().Parse(text.NewReader(source))
	p := page{code: map[scope]string{}}
	var section string
	check(t, ast.Walk(document, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch node := node.(type) {
		case *ast.Heading:
			id, _ := node.AttributeString("id")
			p.anchors = append(p.anchors, string(id.([]byte)))
			if node.Level == 2 {
				section = string(id.([]byte))
			}
		case *ast.Link:
			p.links = append(p.links, string(node.Destination))
		case *ast.Image:
			p.links = append(p.links, string(node.Destination))
		case *ast.FencedCodeBlock:
			language, code := string(node.Language(source)), string(node.Lines().Value(source))
			p.code[scope{"", language}] += code
			if section != "" {
				p.code[scope{section, language}] += code
			}
		}
		return ast.WalkContinue, nil
	}))
	return p
}

// readCode fails if the page has no such block, so that a reformatted page cannot silently go untested.
// A name with an anchor selects one section.
func readCode(t *testing.T, name, language string) string {
	t.Helper()
	file, section, _ := strings.Cut(name, "#")
	code := readPage(t, root, file).code[scope{section, language}]
	if code == "" {
		t.Fatalf("%s has no code block marked %q", name, language)
	}
	return code
}

// TestLinks follows the links from the README, and requires that the index lists every page of the manual.
func TestLinks(t *testing.T) {
	const index = "README.md"
	pages := map[string]page{}
	visit(t, root, pages, "README.md")
	listed := pages[path.Join("docs", index)].links
	check(t, fs.WalkDir(os.DirFS(filepath.Join(root, "docs")), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".md") && name != index && !slices.Contains(listed, name) {
			t.Errorf("docs/%s does not list %s; add it to the table of its part", index, name)
		}
		return err
	}))
}

// visit adds a page of a directory and those that it links to, and reports broken links.
func visit(t *testing.T, dir string, pages map[string]page, name string) {
	if _, seen := pages[name]; seen {
		return
	}
	pages[name] = readPage(t, dir, name)
	for _, link := range pages[name].links {
		u, err := url.Parse(link)
		check(t, err)
		if u.IsAbs() {
			continue
		}
		target := name
		if u.Path != "" {
			target = path.Join(path.Dir(name), u.Path)
		}
		if _, err := os.Stat(filepath.Join(dir, target)); err != nil {
			t.Errorf("%s links to %s: %v", name, link, err)
			continue
		}
		if !strings.HasSuffix(target, ".md") {
			continue
		}
		visit(t, dir, pages, target)
		if u.Fragment != "" && !slices.Contains(pages[target].anchors, u.Fragment) {
			t.Errorf("%s links to %s, but the headings there are %v", name, link, pages[target].anchors)
		}
	}
}
