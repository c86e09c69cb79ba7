package problem_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/problem"
	"gregor/internal/problem/problemtest"
	"gregor/internal/testkit/pagetest"
)

var update = flag.Bool("update", false, "write the tables of the page on troubleshooting")

// symptoms are the sections of the page. The comment of a kind names one of them.
var symptoms = []struct{ name, heading string }{
	{"writes", "Producers fail or are slow"},
	{"reads", "Consumers or workers are stuck"},
	{"logins", "Clients or nodes cannot connect"},
	{"records", "Records or settings are missing"},
	{"disks", "A disk fills up or fails"},
	{"nodes", "A node is down or the cluster is degraded"},
	{"copies", "A backup, a tiered topic or a mirror is behind"},
	{"other", "Other warnings"},
}

var entryPattern = regexp.MustCompile(`^\w+ means that (.+) Symptom: (\w+)\. Fix: (.+)$`)

func TestPage(t *testing.T) {
	rows := rowsBySymptom(t)
	var text strings.Builder
	for _, s := range symptoms {
		fmt.Fprintf(&text, "\n## %s\n\n| Problem | Impact | Meaning | What to do |\n| --- | --- | --- | --- |\n", s.heading)
		for _, impact := range []problem.Impact{problem.ClientsFail, problem.WorkStalled, problem.AtRisk, problem.Note} {
			text.WriteString(rows[s.name][impact])
		}
	}
	page := pagetest.Page{File: "../../docs/operations/troubleshooting.md", Package: "./internal/problem"}
	page.Check(t, text.String(), *update)
}

func rowsBySymptom(t *testing.T) map[string]map[problem.Impact]string {
	rows := map[string]map[problem.Impact]string{}
	for _, s := range symptoms {
		rows[s.name] = map[problem.Impact]string{}
	}
	for _, d := range problemtest.Declarations(t) {
		entry := entryPattern.FindStringSubmatch(strings.Join(strings.Fields(d.Comment), " "))
		if entry == nil || rows[entry[2]] == nil {
			t.Fatalf("the comment of %s must match %s, with one of the symptoms %v", d.Name, entryPattern, symptoms)
		}
		meaning, symptom, fix := capitalize(entry[1]), entry[2], capitalize(entry[3])
		link, err := filepath.Rel("operations", d.Page)
		if err != nil || d.Page == "" {
			t.Fatalf("%s has the page %q; name one relative to docs", d.Name, d.Page)
		}
		rows[symptom][d.Impact] += fmt.Sprintf("| [`%s`](%s) | `%s` | %s | %s |\n", d.Name, link, d.Impact, meaning, fix)
	}
	return rows
}

func capitalize(text string) string {
	if strings.HasPrefix(text, "gregor") {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
