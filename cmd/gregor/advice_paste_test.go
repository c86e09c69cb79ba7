package main

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/problem/advice"
)

// offeredCommands reads the source, because no single cluster has every problem. It returns each call of advice.Command
// with examples for its variables, and fails for a command of a problem that is made in another way.
func offeredCommands(t *testing.T) []advice.Line {
	commands := map[advice.Line]bool{}
	inspect := func(path string, n ast.Node) {
		switch n := n.(type) {
		case *ast.CallExpr:
			if isName(n.Fun, "advice", "Command") && literal(n.Args[0]) != "" {
				example := exampleOf(n)
				if !strings.Contains(string(example), " --data-dir ") { // that works on a stopped node
					commands[example] = true
				}
			}
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && key.Name == "Command" && namesGregor(n.Value) {
				t.Errorf("%s makes a command without advice.Command", path)
			}
		case *ast.AssignStmt:
			if field, ok := n.Lhs[0].(*ast.SelectorExpr); ok && field.Sel.Name == "Command" && namesGregor(n.Rhs[0]) {
				t.Errorf("%s makes a command without advice.Command", path)
			}
		}
	}
	for _, root := range []string{"../../broker", "../../internal", "."} {
		clitest.Check(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			if err != nil || !strings.Contains(string(source), "Command") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
			if err == nil {
				for n := range ast.Preorder(file) {
					inspect(path, n)
				}
			}
			return err
		}))
	}
	return slices.Sorted(maps.Keys(commands))
}

func isName(e ast.Expr, pkg, name string) bool {
	selector, ok := e.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	x, ok := selector.X.(*ast.Ident)
	return ok && x.Name == pkg && selector.Sel.Name == name
}

func literal(n ast.Node) (text string) {
	if l, ok := n.(*ast.BasicLit); ok {
		text, _ = strconv.Unquote(l.Value) // a number has no text
	}
	return text
}

func namesGregor(e ast.Expr) bool {
	for n := range ast.Preorder(e) {
		if strings.HasPrefix(literal(n), "gregor ") {
			return true
		}
	}
	return false
}

func exampleOf(call *ast.CallExpr) advice.Line {
	command := literal(call.Args[0])
	if call.Ellipsis.IsValid() {
		return advice.Command(command, map[string][]any{
			"config set":          {"min.insync.replicas=2", "--unset", "a", "--broker", 1},
			"cluster drain":       {1, 2},
			"cluster maintenance": {1, 2, "--end"},
			"topic alter":         {advice.Operand("-a"), "-c", "retention.ms=1"},
			"topic replicas":      {3, advice.Operand("a"), advice.Operand("-b")},
			"security acl create": {"--user", "it's", "--operation", "read", "--topic", "a"},
			"security acl delete": {"--user", "a", "--operation", "all", "--topic", "a", "--prefix", "--deny"},
		}[command]...)
	}
	var args []any
	for _, e := range call.Args[1:] {
		var example any = exampleText(e)
		switch inner, isCall := e.(*ast.CallExpr); {
		case isCall && isName(inner.Fun, "advice", "Operand"):
			example = advice.Operand("-a")
		case len(args) > 0 && args[len(args)-1] == "--at":
			example = "2020-01-01T00:00:00Z"
		case len(args) > 0 && args[len(args)-1] == "--source":
			example = "source.properties"
		case len(args) > 0 && args[len(args)-1] == "--key-hex":
			example = "00ff"
		case command == "repair" && example == "1":
			example = []string{"set_aside", "delete"}[len(args)]
		}
		args = append(args, example)
	}
	return advice.Command(command, args...)
}

func exampleText(e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok {
		return exampleText(sum.X) + exampleText(sum.Y)
	}
	if text := literal(e); text != "" {
		return text
	}
	return "1"
}

// completion returns what the reader has to add to a command that is suggested by its name alone.
func completion(command advice.Line) string {
	return map[advice.Line]string{
		"gregor apply":                          " --export",
		"gregor cluster perf produce":           " a",
		"gregor cluster remove":                 " 1",
		"gregor explain group":                  " a",
		"gregor group delete":                   " a",
		"gregor group describe":                 " a",
		"gregor group reset":                    " a --to end",
		"gregor queue create":                   " a",
		"gregor security acl delete --deny":     " --user a",
		"gregor security user create":           " a",
		"gregor security user create --replace": " a",
		"gregor security user delete":           " a",
		"gregor topic alter":                    " a -p 2",
		"gregor topic describe":                 " a",
		"gregor topic replicas":                 " 2",
	}[command]
}

func TestOfferedCommandsReachTheCluster(t *testing.T) {
	commands := offeredCommands(t)
	if len(commands) < 20 {
		t.Fatalf("the search has found only %q", commands)
	}
	t.Chdir(t.TempDir())
	shell{T: t}.write("source.properties", "bootstrap.servers=source.invalid:9092\nsecurity.protocol=PLAINTEXT\n")
	for _, command := range commands {
		t.Run(string(command), func(t *testing.T) {
			cluster := clitest.Listen(t)
			line := command.Text().With(" -b "+cluster.Addr().String()) + completion(command)
			split, err := exec.CommandContext(t.Context(), "sh", "-c", `gregor() { printf '%s\n' "$@"; }; `+line).Output()
			clitest.Check(t, err)

			ctx, reached := context.WithCancel(connect.WithEnvironment(t.Context(), nil))
			defer reached()
			go func() {
				if conn, err := cluster.Accept(); err == nil {
					reached()
					conn.Close()
					cluster.Close()
				}
			}()
			root := rootCommand(streams{in: strings.NewReader("password\n"), out: io.Discard, err: io.Discard})
			root.SetArgs(strings.Split(strings.TrimSuffix(string(split), "\n"), "\n"))
			if err := root.ExecuteContext(ctx); ctx.Err() == nil {
				t.Errorf("%s does not connect: %v", line, err)
			}
		})
	}
}
