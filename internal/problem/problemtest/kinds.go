// Package problemtest gives tests every kind of problem. It reads them from the source, so that none can be forgotten.
package problemtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/problem"
)

var impacts = map[string]problem.Impact{
	"ClientsFail": problem.ClientsFail, "AtRisk": problem.AtRisk, "WorkStalled": problem.WorkStalled,
}

// OneOfEach returns a problem of each kind. No cause or fix is part of another text.
func OneOfEach(t testing.TB) (all []problem.Problem) {
	t.Helper()
	for _, path := range sources(t) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.CompositeLit); ok && types.ExprString(literal.Type) == "Kind" {
				k := kindOf(literal)
				all = append(all, problem.Problem{Kind: k, Cause: "(cause of " + k.Name + ")", Fix: "(fix of " + k.Name + ")"})
			}
			_, isFunc := n.(*ast.FuncDecl)
			return !isFunc
		})
	}
	if len(all) == 0 {
		t.Fatal("found no kinds")
	}
	return all
}

func sources(t testing.TB) []string {
	dir, _ := os.Getwd()
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if paths, _ := filepath.Glob(filepath.Join(dir, "internal/problem/*.go")); len(paths) > 0 {
			return paths
		}
	}
	t.Fatal("the test does not run inside the module")
	return nil
}

func kindOf(literal *ast.CompositeLit) problem.Kind {
	fields := map[string]string{}
	for _, element := range literal.Elts {
		pair := element.(*ast.KeyValueExpr)
		fields[types.ExprString(pair.Key)] = strings.Trim(types.ExprString(pair.Value), "\"")
	}
	return problem.Kind{
		Name: fields["Name"], Impact: impacts[fields["Impact"]], Page: fields["Page"],
		DataMissing: fields["DataMissing"] == "true", Strict: fields["Strict"] == "true",
	}
}
