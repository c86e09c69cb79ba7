package policy

import (
	"bytes"
	"fmt"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

// Each rule must find what it is against, and let pass what is near it.
func TestRulesFind(t *testing.T) {
	deep := "package p\nfunc f(a bool) {\nfor {\nif a {\nswitch {\ncase a:\nselect {\ndefault:\nif a {\n}\n}\n}\n}\n}\n}\n"
	chain := "package p\nfunc f(a bool) {\nif a {\n} else if a {\n} else if a {\n} else if a {\n} else if a {\n} else if a {\n}\n}\n"
	long := "package p\nfunc f() {\n" + strings.Repeat("println()\n", funcLimit) + "}\n"
	const area = brokerAreas + "/"
	imports := func(packages ...string) string {
		return `package x; import (_ "gregor/` + area + strings.Join(packages, `"; _ "gregor/`+area) + `")`
	}
	checkArrows := readLayers(t).checkImports
	for _, tc := range []struct {
		what, file, text string
		check            func(*source) []violation
		want             int
	}{
		{"wire imports log", "wire/a.go", `package wire; import _ "gregor/log"`, checkArrows, 1},
		{"wire imports internal/config", "wire/a.go", `package wire; import _ "gregor/internal/config"`, checkArrows, 1},
		{"wire imports below itself", "wire/a.go", `package wire; import _ "gregor/wire/x"`, checkArrows, 0},
		{"log imports net", "log/x/a.go", `package x; import _ "net"`, checkArrows, 1},
		{"log imports kmsg in a test", "log/a_test.go", `package x; import _ "github.com/twmb/franz-go/pkg/kmsg"`, checkArrows, 0},
		{"log imports wire in a test", "log/a_test.go", `package x; import _ "gregor/wire"`, checkArrows, 1},
		{"broker imports both", "broker/a.go", `package broker; import (_ "gregor/wire"; _ "gregor/log/batch"; _ "net"; _ "gregor/internal/meta")`, checkArrows, 0},
		{"layers import the broker", "broker/config/a.go", `package x; import (_ "gregor/internal/config"; _ "gregor/broker")`, checkArrows, 1},
		{"part of broker imports net", area + "core/x/a.go", `package x; import _ "net"`, checkArrows, 1},
		{"cmd imports wire", "cmd/gregor/a.go", `package main; import _ "gregor/wire"`, checkArrows, 1},
		{"broker imports compat", "broker/a.go", `package broker; import _ "gregor/compat/harness"`, checkArrows, 1},
		{"compat imports broker", "compat/x/a_test.go", `package x; import _ "gregor/broker"`, checkArrows, 1},
		{"folder that is no area", "broker/internal/x/a.go", `package x`, checkArrows, 1},
		{"command outside the areas", "cmd/gregor/internal/x/a.go", `package x`, checkArrows, 1},
		{"own and lower area", area + "storage/x/a.go", imports("storage/y", "replication/replica", "core/api"), checkArrows, 0},
		{"higher area", area + "replication/x/a.go", imports("storage/diskspace"), checkArrows, 1},
		{"lower area outside the row", area + "controlplane/x/a.go", imports("storage/diskspace"), checkArrows, 1},
		{"internal imports the broker", "internal/admin/a.go", `package x; import _ "gregor/broker/config"`, checkArrows, 1},
		{"area imports broker", area + "operate/x/a.go", `package x; import _ "gregor/broker"`, checkArrows, 1},
		{"client imports a command", "cmd/gregor/internal/client/x/a.go", `package x; import _ "gregor/cmd/gregor/internal/command/topic"`, checkArrows, 1},
		{"state machine with I/O", area + "replication/isr/a.go", `package x; import (_ "os"; _ "gregor/log")`, checkArrows, 2},
		{"page reads replicas", area + "operate/console/x/a.go", imports("replication/replica", "operate/inspect/topicview"), checkArrows, 1},
		{"view uses HTTP", area + "operate/inspect/x/a.go", `package x; import _ "net/http"`, checkArrows, 1},
		{"test support outside a test", "broker/a.go", imports("testkit/x", "quorum/quorumtest"), checkArrows, 2},
		{"test support in a test", "cmd/gregor/a_test.go", `package x; import _ "gregor/wire/xtest"`, checkArrows, 0},
		{"test below broker", "broker/internal/core/textfile/a_test.go", `package x; import (_ "gregor/wire"; _ "gregor/broker")`, checkArrows, 0},
		{"new folder", "util/a.go", `package util`, checkArrows, 1},
		{"std log", "broker/a.go", `package broker; import _ "log"`, checkBanned, 1},
		{"slog", "broker/a.go", `package broker; import _ "log/slog"`, checkBanned, 0},
		{"long file", "broker/a.go", "package broker\n" + strings.Repeat("\n", fileSoft), checkFileSize, 1},
		{"long test file", "broker/a_test.go", "package broker\n" + strings.Repeat("\n", fileSoft), checkFileSize, 0},
		{"very long test file", "broker/a_test.go", "package broker\n" + strings.Repeat("\n", fileHard), checkFileSize, 1},
		{"long function", "broker/a.go", long, checkFunctions, 1},
		{"long function of a test", "broker/a_test.go", long, checkFunctions, 0},
		{"deep function", "broker/a.go", deep, checkFunctions, 1},
		{"else if is not deep", "broker/a.go", chain, checkFunctions, 0},
		{"parameters", "broker/a.go", "package p\nfunc f(a, b, c, d, e, f, g int) {}", checkFunctions, 1},
		{"init", "broker/a.go", "package p\nfunc init() {}", checkInit, 1},
		{"method init", "broker/a.go", "package p\nfunc (t) init() {}", checkInit, 0},
		{"variables", "broker/a.go", "package p\nvar a = 1\nvar b map[string]int\nvar c = []int{}", checkVariables, 3},
		{"table", "broker/a.go", "package p\nvar c = []int{1}", checkVariables, 0},
		{"assigned table", "broker/a.go", "package p\nfunc f() { c[0]++; q.T.x = 1; c = nil }", tables{"p.c": true, "q.T": true}.checkAssignments, 3},
		{"shadowed table", "broker/a.go", "package p\nfunc f() { c := 1; c++ }", tables{"p.c": true}.checkAssignments, 0},
		{"constant variables", "broker/a.go", "package p\nvar ErrA = errors.New(``)\nvar _ I = t{}\nvar o = sync.OnceValue(f)\n//go:embed x\nvar e string", checkVariables, 0},
		{"sleep", "broker/a_test.go", "package p\nfunc f() { time.Sleep(1) }", checkSleep, 1},
		{"sleep on a timer", "broker/a_test.go", "package p\nfunc f() { <-time.After(1) }", checkSleep, 1},
		{"deadline", "broker/a_test.go", "package p\nfunc f() { select { case <-c: case <-time.After(1): } }", checkSleep, 0},
		{"sleep on a fake clock", "broker/a_test.go", "package p\nimport _ `testing/synctest`\nfunc f() { time.Sleep(1) }", checkSleep, 0},
		{"global generator", "compat/a_test.go", "package p\nimport `math/rand/v2`\nvar a, b = rand.IntN(2), rand.N[byte](2)", checkSeeds, 2},
		{"random bytes", "internal/testkit/a.go", "package p\nimport c `crypto/rand`\nfunc f() { c.Read(b) }", checkSeeds, 1},
		{"seed from the clock", "log/a_test.go", "package p\nvar s = rand.NewPCG(uint64(time.Now().Unix()), 0)", checkSeeds, 1},
		{"seeded generator", "log/a_test.go", "package p\nimport `math/rand/v2`\nvar n = rand.New(rand.NewPCG(seed, 0)).IntN(2)", checkSeeds, 0},
		{"key and name", "log/a_test.go", "package p\nimport `crypto/rand`\nvar k = key(rand.Reader, rand.Text())", checkSeeds, 0},
		{"jitter of the broker", "broker/a.go", "package p\nimport `math/rand/v2`\nvar n = rand.IntN(2)", checkSeeds, 0},
		{"skip", "broker/a_test.go", "package p\nfunc f() { t.Skip(); t.SkipNow() }", checkSkips, 2},
		{"skip with a reason", "broker/a_test.go", "package p\nfunc f() { t.Skip(`why`) }", checkSkips, 0},
		{"exit", "broker/a.go", "package p\nfunc f() { os.Exit(1) }", checkExit, 1},
		{"exit of main", "cmd/x/main.go", "package main\nfunc f() { os.Exit(1) }", checkExit, 0},
		{"leftover", "broker/a.go", "package p\n// FIX" + "ME: later", checkLeftovers, 1},
		{"no leftover", "broker/a.go", "package p\n// \\uXXXX", checkLeftovers, 0},
	} {
		set := token.NewFileSet()
		syntax, err := parser.ParseFile(set, tc.file, tc.text, parser.ParseComments)
		if err != nil {
			t.Fatalf("%s: %v", tc.what, err)
		}
		f := &source{name: tc.file, test: strings.HasSuffix(tc.file, "_test.go"), lines: bytes.Count([]byte(tc.text), []byte{'\n'}), syntax: syntax, set: set}
		if got := tc.check(f); len(got) != tc.want {
			t.Errorf("%s: %d violations, want %d: %s", tc.what, len(got), tc.want, fmt.Sprint(got))
		}
	}
}
