package policy

import (
	"go/ast"
	"path"
	"slices"
	"strings"
)

// checkSeeds finds random values that a second run of a test would not repeat. It allows Reader and Text of crypto/rand,
// which make keys and unique names. The harness of compat is exempt, because its ports must differ between processes.
func checkSeeds(f *source) (found []violation) {
	if dir := path.Dir(f.name); !f.test && !isTestSupport(dir) && !within(dir, "internal/testkit") {
		return nil
	}
	for _, imp := range f.syntax.Imports {
		if !slices.Contains([]string{"math/rand/v2", "crypto/rand"}, importPath(imp)) {
			continue
		}
		prefix := "rand."
		if imp.Name != nil {
			prefix = imp.Name.Name + "."
		}
		found = append(found, f.calls("seed", "has no seed", func(name string, _ *ast.CallExpr) bool {
			function, ok := strings.CutPrefix(name, prefix)
			return ok && function != "Text" && !strings.HasPrefix(function, "New")
		})...)
	}
	return append(found, f.calls("seed", "has a seed that differs between runs", func(name string, call *ast.CallExpr) bool {
		takesSeed := strings.HasSuffix(name, ".NewPCG") || strings.HasSuffix(name, ".NewChaCha8") || name == "seedtest.New"
		return takesSeed && callsAny(call, "time.Now", "os.Getpid")
	})...)
}

func callsAny(root ast.Node, names ...string) bool {
	for node := range ast.Preorder(root) {
		if call, ok := node.(*ast.CallExpr); ok && slices.Contains(names, callee(call)) {
			return true
		}
	}
	return false
}
