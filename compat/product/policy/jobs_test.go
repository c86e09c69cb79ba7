package policy

import (
	"go/ast"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const supervisor = "gregor/" + brokerAreas + "/core/jobs"

// unsupervised lists the goroutines that loop outside the supervisor, by their reason. An entry is a folder or a
// "folder:function" below broker/internal.
func unsupervised() map[string][]string {
	return map[string][]string{
		"they are health checks, or keep a node in its cluster, whose state is checked": {
			"core/diskwatch", "core/network", "controlplane/clustertime", "controlplane/isolation", "controlplane/membership",
			"controlplane/activecontroller:avoid", "quorum", "replication/liveness", "core/shortage",
			"controlplane/activecontroller:awaitListener", "controlplane/zookeeper/zk:watch", "core/peers:run",
		},
		"their result is checked: the ISR, the copied offsets, the damage that remains, the transactions that hang": {
			"replication/isrchange:checkFollowers", "mirror/fetcher",
			"integrity/scrub:runRetries", "integrity/scrub:runSuspects", "coordinator/txncoord:run",
		},
		"they serve requests, whose clients get the error": {
			"controlplane/activecontroller:askForLogs", "coordinator:run", "mirror/control:askController", "operate/console",
			"controlplane/activecontroller:renew", "controlplane/clusterwide:awaitReplacement",
		},
		"they end by a deadline, and cannot fail": {"backup:releaseHolds"},
		"they only tend a cache or a chart":       {"operate/inspect/history:run", "tiered/reader:maintain"},
	}
}

// TestBackgroundLoopsAreSupervised finds the goroutines of the broker that wait in a loop. It goes by names, not types.
func TestBackgroundLoopsAreSupervised(t *testing.T) {
	packages := map[string][]*source{}
	for _, f := range scan(t) {
		if dir, ok := strings.CutPrefix(path.Dir(f.name), brokerAreas+"/"); ok && !f.test && !isTestSupport(path.Dir(f.name)) {
			packages[dir] = append(packages[dir], f)
		}
	}
	excepted := slices.Concat(slices.Collect(maps.Values(unsupervised()))...)
	used := map[string]bool{}
	for dir, files := range packages {
		for _, name := range unsupervisedLoops(files) {
			key := dir + ":" + name
			if i := slices.IndexFunc(excepted, func(e string) bool { return e == key || within(dir, e) }); i >= 0 {
				used[excepted[i]] = true
			} else {
				t.Errorf("%s could fail or hang unnoticed\n\tfix: run it as a job of core/jobs, or list it in unsupervised", key)
			}
		}
	}
	for _, key := range excepted {
		if !used[key] {
			t.Errorf("%q is not needed any more\n\tfix: take it out of unsupervised", key)
		}
	}
}

// unsupervisedLoops names the functions of a package that are such a goroutine, or have one as a literal.
func unsupervisedLoops(files []*source) (names []string) {
	functions, importsJobs := map[string][]ast.Node{}, false
	for _, f := range files {
		for _, imp := range f.syntax.Imports {
			importsJobs = importsJobs || importPath(imp) == supervisor
		}
		for _, d := range f.syntax.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil {
				functions[fn.Name.Name] = append(functions[fn.Name.Name], fn.Body)
			}
		}
	}
	reports := func(n ast.Node) bool { return importsJobs && isCallOf(n, "Do", "Begin", "Report", "Retry") }
	reportsBelow := func(n ast.Node) bool {
		return reports(n) || slices.ContainsFunc(functions[calledName(n)], func(f ast.Node) bool { return has(f, reports) })
	}
	isBare := func(body ast.Node) bool { return has(body, waitsInLoop) && !has(body, reportsBelow) }
	for name, bodies := range functions {
		for _, start := range goroutinesIn(bodies) {
			if isBare(start) {
				names = append(names, name)
			}
			for n := range ast.Preorder(start) {
				if id, ok := n.(*ast.Ident); ok && slices.ContainsFunc(functions[id.Name], isBare) {
					names = append(names, id.Name)
				}
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func goroutinesIn(bodies []ast.Node) (starts []ast.Node) {
	for _, body := range bodies {
		for n := range ast.Preorder(body) {
			if _, ok := n.(*ast.GoStmt); ok || isCallOf(n, "Go") {
				starts = append(starts, n)
			}
		}
	}
	return starts
}

func waitsInLoop(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.RangeStmt:
		ticker, ok := n.X.(*ast.SelectorExpr)
		return ok && ticker.Sel.Name == "C" || isCallOf(n.X, "Tick")
	case *ast.ForStmt:
		return has(n, func(n ast.Node) bool {
			receive, ok := n.(*ast.UnaryExpr)
			return ok && receive.Op == token.ARROW || isCallOf(n, "Sleep", "wait")
		})
	}
	return false
}

func calledName(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		if method, ok := call.Fun.(*ast.SelectorExpr); ok {
			return method.Sel.Name
		}
		return callee(call)
	}
	return ""
}

func isCallOf(n ast.Node, names ...string) bool { return slices.Contains(names, calledName(n)) }

func has(root ast.Node, match func(ast.Node) bool) bool {
	for n := range ast.Preorder(root) {
		if match(n) {
			return true
		}
	}
	return false
}
