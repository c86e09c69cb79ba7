package policy

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// mayImport says which of the module's packages a package may import.
//
// Each package below broker/internal and cmd/gregor/internal needs its own row, in which an entry names exactly one
// package. Any other package without a row takes that of its top-level folder, and there an entry includes the
// packages below it. "broker/" stands for the packages below broker, without broker itself.
func mayImport() map[string][]string {
	rows := map[string][]string{
		"wire":   {"wire", "internal/budget"},
		"log":    {"log"},
		"compat": {"compat"},
		// What several of the other folders need, and no program outside may use.
		"internal": {},
		// Plays the controller of a real Kafka with the parts that a controller uses, which have no binary of their
		// own.
		"compat/kafka/zookeeper": {"compat", "broker/peers", "broker/meta"},
		// The broker uses syncfs only on an idle machine, so the test of a power cut calls it directly.
		"compat/faults/disk": {"compat", "log/vfs"},
		// No command shows the stored SCRAM keys, which must survive an upgrade.
		"compat/product/promises": {"compat", "broker/meta"},
	}
	maps.Copy(rows, brokerImports())
	maps.Copy(rows, commandImports())
	return rows
}

// mustNotImport names packages from outside the module that a package keeps away from. Tests may import them.
func mustNotImport() map[string][]string {
	rows := map[string][]string{
		"log":  {"net", "net/http", "github.com/twmb/franz-go/pkg/kmsg"},
		"wire": {"go.etcd.io/bbolt"},
	}
	maps.Copy(rows, brokerForbiddenImports())
	return rows
}

func needsOwnRow(dir string) bool {
	return within(dir, "broker/internal") || within(dir, "cmd/gregor/internal")
}

// within reports whether pkg is folder or lies below it. A trailing slash excludes the folder itself.
func within(pkg, folder string) bool {
	return pkg == folder || strings.HasPrefix(pkg, strings.TrimSuffix(folder, "/")+"/")
}

func withinAny(pkg string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return within(pkg, folder) })
}

// rowKey returns the key of the row that applies to the package in dir.
func rowKey(table map[string][]string, dir string) string {
	if _, ok := table[dir]; ok {
		return dir
	}
	top, _, below := strings.Cut(dir, "/")
	if _, ok := table[top+"/"]; ok && below {
		return top + "/"
	}
	return top
}

// testMayImport reports whether a test in dir may import pkg although its row does not name it. The tests of wire and
// log stay independent of the broker, and those in compat see it only from outside.
func testMayImport(dir, pkg string) bool {
	if within(dir, "broker") && withinAny(pkg, brokerImports()["broker"]...) {
		return true
	}
	return withinAny(dir, "broker", "cmd") && (pkg == dir || pkg == "broker" || strings.HasSuffix(pkg, "test"))
}

func checkArrows(f *source) []violation {
	dir, rows := path.Dir(f.name), mayImport()
	key := rowKey(rows, dir)
	allowed, known := rows[key]
	if !known || needsOwnRow(dir) && key != dir {
		return []violation{{1, dir + " needs a row in compat/product/policy/imports*_test.go", "import " + f.name}}
	}
	forbidden := mustNotImport()[rowKey(mustNotImport(), dir)]
	var found []violation
	for _, imp := range f.syntax.Imports {
		target := importPath(imp)
		var ok bool
		switch pkg, ours := strings.CutPrefix(target, "gregor/"); {
		case !ours:
			ok = f.test || !slices.Contains(forbidden, target)
		case f.test && testMayImport(dir, pkg):
			ok = true
		case needsOwnRow(dir):
			ok = slices.Contains(allowed, pkg)
		default:
			ok = withinAny(pkg, allowed...)
		}
		if !ok {
			found = append(found, violation{f.line(imp), "must not import " + target, "import " + f.name + ":" + target})
		}
	}
	return found
}

func TestTopLevelFolders(t *testing.T) {
	allowed := []string{"broker", "cmd", "compat", "docs", "internal", "log", "testdata", "wire"}
	gitignore, err := fs.ReadFile(repository(), ".gitignore")
	if err != nil {
		t.Fatal(err)
	}
	entries, err := fs.ReadDir(repository(), ".")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		name := entry.Name()
		ignored := name[0] == '.' || slices.ContainsFunc(strings.Fields(string(gitignore)), func(pattern string) bool {
			return strings.Trim(pattern, "/") == name
		})
		if entry.IsDir() && !ignored && !slices.Contains(allowed, name) {
			t.Errorf("%s is a new top-level folder\n\tfix: move it below one of %v", name, allowed)
		}
	}
}
