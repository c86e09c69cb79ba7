package policy

import (
	"go/ast"
	"go/types"
	"path"
	"testing"
)

// Package broker can import everything, so code would gather there if nothing stopped it.
func TestBrokerOnlyConnectsTheParts(t *testing.T) {
	const maxFields = 26
	fields := 0
	for _, f := range scan(t) {
		if f.test || path.Dir(f.name) != "broker" {
			continue
		}
		for node := range ast.Preorder(f.syntax) {
			switch node := node.(type) {
			case *ast.TypeSpec:
				if node.Name.Name == "Broker" {
					fields = node.Type.(*ast.StructType).Fields.NumFields()
				}
			case *ast.StructType:
				for _, field := range node.Fields.List {
					// Embedding would hide fields from the limit. A struct of another package is part of the API.
					if _, local := field.Type.(*ast.Ident); local && field.Names == nil {
						t.Errorf("%s:%d: a struct embeds %s\n\tfix: give the field a name", f.name, f.line(field), field.Type)
					}
					if types.ExprString(field.Type) == "*Broker" {
						t.Errorf("%s:%d: a struct holds a *Broker\n\tfix: give it what it uses", f.name, f.line(field))
					}
				}
			}
		}
	}
	if fields == 0 || fields > maxFields {
		t.Errorf("Broker has %d fields (at most %d)\n"+
			"\tfix: move a job to a package below broker/internal", fields, maxFields)
	}
}
