package platforms

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const root = "../../.."

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// output returns the standard output of a command that must succeed.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func goForWindows(t *testing.T, args ...string) string {
	t.Helper()
	return goFor(t, "windows", "amd64", args...)
}

func goFor(t *testing.T, system, arch string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	return output(t, cmd)
}

// listedPackage is an entry of go list, and the importer for its files.
type listedPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	checked         map[string]*types.Package
}

func (p *listedPackage) Import(path string) (*types.Package, error) {
	return p.checked[cmp.Or(p.ImportMap[path], path)], nil
}

func TestCompilesForWindows(t *testing.T) { checkTypes(t, "windows", "amd64") }

func TestCompilesForMacOS(t *testing.T) { checkTypes(t, "darwin", "arm64") }

// checkTypes finds the mistakes in gregor's code that a build would find. It takes seconds, and a build takes minutes.
func checkTypes(t *testing.T, system, arch string) {
	list := goFor(t, system, arch, "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap", "./cmd/gregor")
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	positions := token.NewFileSet()
	for decoder := json.NewDecoder(strings.NewReader(list)); decoder.More(); { // dependencies come first
		p := &listedPackage{checked: checked}
		check(t, decoder.Decode(p))
		if checked[p.ImportPath] != nil {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			check(t, err)
			files = append(files, file)
		}
		config := types.Config{Importer: p, IgnoreFuncBodies: !strings.HasPrefix(p.ImportPath, "gregor/")}
		result, err := config.Check(p.ImportPath, positions, files, nil)
		check(t, err)
		checked[p.ImportPath] = result
	}
	if checked["gregor/broker"] == nil {
		t.Error("gregor/broker was not checked")
	}
}

func TestCheckoutOnWindowsKeepsTheBytes(t *testing.T) {
	if exec.Command("git", "-C", root, "rev-parse", "HEAD").Run() != nil {
		t.Skip("needs a git clone")
	}
	for _, name := range []string{"cmd/gregor/packaging/entrypoint.sh", "Makefile", "broker/internal/coordinator/txncoord/txn/testdata/abort.txt"} {
		content := func(form string) string {
			return output(t, exec.Command("git", "-C", root, "-c", "core.autocrlf=true", "cat-file", form, "HEAD:"+name))
		}
		if content("--filters") != content("blob") {
			t.Errorf("Git for Windows changes %s; see .gitattributes", name)
		}
	}
}
