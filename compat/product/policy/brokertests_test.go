package policy

import (
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"
)

// Each package whose tests start a broker links the whole broker. If it also has tests inside the package, the go
// command compiles and analyzes every package between it and the broker once more.
func TestTestsThatStartABrokerShareAPackage(t *testing.T) {
	isBrokertest := func(imp *ast.ImportSpec) bool {
		return importPath(imp) == "gregor/"+brokerAreas+"/testkit/brokertest" ||
			importPath(imp) == "gregor/"+commandAreas+"/clitest/embedtest"
	}
	starts, inside := map[string]string{}, map[string]string{} // a file for each folder
	for _, f := range scan(t) {
		switch dir := path.Dir(f.name); {
		case !f.test || !withinAny(dir, "broker/", commandAreas) || isTestSupport(dir):
		case slices.ContainsFunc(f.syntax.Imports, isBrokertest):
			starts[dir] = f.name
		case !strings.HasSuffix(f.syntax.Name.Name, "_test"):
			inside[dir] = f.name
		}
	}
	if len(starts) == 0 {
		t.Fatal("no test imports brokertest")
	}
	for dir, file := range starts {
		if area := areaOf(dir); dir != area && dir != area+"/integration" {
			t.Errorf("%s starts a broker\n\tfix: move it to the other tests of %s that do", file, area)
		} else if inside[dir] != "" {
			t.Errorf("%s is inside a package whose other tests start a broker\n\tfix: move those to %s/integration", inside[dir], area)
		}
	}
}
