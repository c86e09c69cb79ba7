// Package problemtest gives tests every kind of problem. It reads them from the source, so that none can be forgotten.
package problemtest

import (
	"cmp"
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
	"Note": problem.Note,
}

// OneOfEach returns a problem of each kind. No cause or fix is part of another text.
func OneOfEach(t testing.TB) (all []problem.Problem) {
	t.Helper()
	for _, d := range Declarations(t) {
		all = append(all, problem.Problem{Kind: d.Kind, Cause: "(cause of " + d.Name + ")", Fix: "(fix of " + d.Name + ")"})
	}
	return all
}

// Declaration is a kind with the comment of its variable.
type Declaration struct {
	problem.Kind
	Comment string
}

// Declarations returns all kinds, in the order of the source.
func Declarations(t testing.TB) (all []Declaration) {
	t.Helper()
	for _, path := range sources(t) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		var outer, inner *ast.CommentGroup // above the word var, and above a variable in its parentheses
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return false
			case *ast.GenDecl:
				outer = n.Doc
			case *ast.ValueSpec:
				inner = n.Doc
			case *ast.CompositeLit:
				if types.ExprString(n.Type) == "Kind" {
					all = append(all, Declaration{kindOf(n), cmp.Or(inner, outer).Text()})
				}
			}
			return true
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
