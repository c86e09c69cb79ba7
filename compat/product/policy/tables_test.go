package policy

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// isTable reports whether all values are literals with elements. An empty one is there to be filled.
func isTable(spec *ast.ValueSpec) bool {
	for _, v := range spec.Values {
		if literal, ok := v.(*ast.CompositeLit); !ok || len(literal.Elts) == 0 {
			return false
		}
	}
	return len(spec.Values) > 0
}

// tables has the package variables that are tables, as package.name.
type tables map[string]bool

func findTables(files []*source) tables {
	all := tables{}
	for _, f := range files {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && isTable(spec) {
				for _, name := range spec.Names {
					all[f.syntax.Name.Name+"."+name.Name] = true
				}
			}
			_, isBody := n.(*ast.BlockStmt)
			return !isBody && !f.test
		})
	}
	return all
}

func (all tables) checkAssignments(f *source) (found []violation) {
	for _, decl := range f.syntax.Decls {
		var targets []ast.Expr
		local := map[string]bool{}
		for node := range ast.Preorder(decl) {
			var declared []*ast.Ident
			switch n := node.(type) {
			case *ast.Field:
				declared = n.Names
			case *ast.ValueSpec:
				declared = n.Names
			case *ast.IncDecStmt:
				targets = append(targets, n.X)
			case *ast.AssignStmt:
				for _, target := range n.Lhs {
					if n.Tok == token.DEFINE {
						declared = append(declared, target.(*ast.Ident))
					} else {
						targets = append(targets, target)
					}
				}
			}
			for _, name := range declared {
				local[name.Name] = true
			}
		}
		for _, target := range targets {
			text := types.ExprString(target)
			names := strings.FieldsFunc(text, func(r rune) bool { return r == '.' || r == '[' })
			if !local[names[0]] && (all[f.syntax.Name.Name+"."+names[0]] || len(names) > 1 && all[names[0]+"."+names[1]]) {
				found = append(found, violation{f.line(target), "assigns " + text, "assignment " + f.name + ":" + text})
			}
		}
	}
	return found
}
