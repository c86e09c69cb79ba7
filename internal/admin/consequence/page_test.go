package consequence

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testkit/pagetest"
)

var update = flag.Bool("update", false, "write the tables of the page on dangerous changes")

func TestPage(t *testing.T) {
	var text strings.Builder
	text.WriteString("\n| Setting | When it is | Harm | The change will |\n| --- | --- | --- | --- |\n")
	for _, r := range settingRows() {
		names := slices.Compact(slices.DeleteFunc(r.keys[:], func(key string) bool { return key == "" }))
		fmt.Fprintf(&text, "| `%s` | %s | %v | %s |\n", strings.Join(names, "`, `"), r.when, r.harm, r.effect)
	}
	text.WriteString("\n| Operation | Harm | Warning |\n| --- | --- | --- |\n")
	for _, r := range operationRows() {
		fmt.Fprintf(&text, "| %s | %v | %s |\n", r.operation, r.harm, Of(r.operation).Sentence())
	}
	page := pagetest.Page{File: "../../../docs/reference/dangerous-changes.md", Package: "./internal/admin/consequence"}
	page.Check(t, text.String(), *update)
}

// TestEachKeyHasOneRow takes the keys from the configuration reference, which package config checks against its code.
func TestEachKeyHasOneRow(t *testing.T) {
	known := sections(t, "../../../docs/reference/configuration-reference.md")
	harmless := sections(t, "testdata/harmless.txt")
	for scope, heading := range map[Scope]string{Topic: "Topic keys", Broker: "Broker keys", Group: "Group keys"} {
		rows := map[string]int{}
		for _, key := range append(Keys(scope), strings.Fields(harmless[heading])...) {
			rows[key]++
		}
		for line := range strings.Lines(known[heading]) {
			if rest, ok := strings.CutPrefix(line, "| `"); ok {
				key, _, _ := strings.Cut(rest, "`")
				if rows[key] != 1 {
					t.Errorf("%s: %s has %d rows; it needs one, in settings.go or harmless.txt", heading, key, rows[key])
				}
				delete(rows, key)
			}
		}
		for key := range rows {
			t.Errorf("%s: %s has a row, but does not exist", heading, key)
		}
	}
}

// sections returns the text below each heading of the second level.
func sections(t *testing.T, file string) map[string]string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for section := range strings.SplitSeq(string(text), "\n## ") {
		heading, body, _ := strings.Cut(section, "\n")
		all[heading] = body
	}
	return all
}
