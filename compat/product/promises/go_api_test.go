package promises

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// promisedPackages has the promised names of each package of the Go API, or nil for all.
func promisedPackages() map[string][]string {
	return map[string][]string{
		"gregor/broker":          nil,
		"gregor/broker/config":   {"Layer", "ValueError", "ReadFile", "Settings", "Environment"},
		"gregor/log/vfs":         nil,
		"gregor/log/vfs/faultfs": nil,
	}
}

func TestGoAPI(t *testing.T) {
	paths := slices.Sorted(maps.Keys(promisedPackages()))
	list := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-f", "{{.Export}}"}, paths...)...)
	list.Dir, list.Stderr = sourceDir(), os.Stderr
	out, err := list.Output()
	check(t, err)
	compiled := splitLines(string(out))
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(compiled[slices.Index(paths, path)])
	})
	api := names{}
	for path, promised := range promisedPackages() {
		pkg, err := packages.Import(path)
		check(t, err)
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) && (promised == nil || slices.Contains(promised, name)) {
				addObject(api, pkg.Name()+"."+name, pkg.Scope().Lookup(name))
			}
		}
	}
	api.requireBaseline(t, "go.txt")
}

// addObject adds a name of a package, and the exported fields and methods of a type.
func addObject(to names, name string, object types.Object) {
	if _, isType := object.(*types.TypeName); !isType {
		to.add(name, spell(object.Type()))
		return
	}
	receiver := types.Type(types.NewPointer(object.Type()))
	switch underlying := object.Type().Underlying().(type) {
	case *types.Struct:
		to.add(name, "struct")
		for field := range underlying.Fields() {
			if field.Exported() {
				to.add(name+"."+field.Name(), spell(field.Type()))
			}
		}
	case *types.Interface:
		// A further method would break the programs that implement it.
		to.add(name, fmt.Sprintf("interface with %d methods", underlying.NumMethods()))
		receiver = underlying
	default:
		to.add(name, spell(underlying))
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		if method.Obj().Exported() {
			to.add(name+"."+method.Obj().Name(), spell(method.Type()))
		}
	}
}

// spell writes a type without what no program depends on: aliases, the names of parameters, and the paths of packages.
func spell(typ types.Type) string {
	switch typ := types.Unalias(typ).(type) {
	case *types.Pointer:
		return "*" + spell(typ.Elem())
	case *types.Slice:
		return "[]" + spell(typ.Elem())
	case *types.Tuple:
		var parts []string
		for variable := range typ.Variables() {
			parts = append(parts, spell(variable.Type()))
		}
		return strings.Join(parts, ", ")
	case *types.Signature:
		parameters := spell(typ.Params())
		if typ.Variadic() {
			parameters += "..."
		}
		return fmt.Sprintf("func(%s) (%s)", parameters, spell(typ.Results()))
	default:
		return types.TypeString(typ, (*types.Package).Name)
	}
}
