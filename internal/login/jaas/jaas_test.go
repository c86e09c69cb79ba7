package jaas

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLine(t *testing.T) {
	type options = map[string]string
	for text, want := range map[string]options{
		`;`:                                    {},
		`user_a=x user_a.b-c='y' n=123;`:       {"user_a": "x", "user_a.b-c": "y", "n": "123"},
		`user_müller = "x" "user_a@b"="" ; `:   {"user_müller": "x", "user_a@b": ""},
		"a=\"a;b//\" // c\n/* d */ b=y// e\n;": {"a": "a;b//", "b": "y"},
		`a="q\"z\n\101\q\\\477\344";`:          {"a": "q\"z\nAq\\'7ä"},
		`a="${kept}" b="“#, ”";`:               {"a": "${kept}", "b": "“#, ”"},
	} {
		m, err := ParseLine("a.Module REQUIRED " + text)
		if err != nil || m.Class != "a.Module" || !maps.Equal(m.Options, want) {
			t.Errorf("%s: got %q, %v; want %q", text, m, err, want)
		}
	}
}

func TestLineErrors(t *testing.T) {
	for text, want := range map[string]string{
		``:                               "at character 1: expected the class",
		`SECRET`:                         `expected the word "required"`,
		`M password="SECRET";`:           `at character 3: expected the word "required"`,
		`M required a="SECRET" `:         "at character 22: the login module is not terminated by a semicolon",
		`M required a="SECRET;`:          "at character 14: the quote is not closed",
		`M required a="SECRET", b="y";`:  "at character 22: remove the comma",
		`M required a=my SECRET;`:        "at character 17: expected name=",
		`M required a=;`:                 "expected a value",
		`M required a="x"; b="SECRET";`:  "text follows the semicolon",
		`M required a="x" \ b="SECRET";`: "remove the backslash",
		`M required a=“SECRET”;`:         "typographic quotes",
		"M required\u00a0a=SECRET;":      "no-break space",
		`M required /* a=SECRET;`:        "no closing */",
		`'M required a="SECRET";'`:       "remove the quotes",
	} {
		if _, err := ParseLine(text); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

const sample = `// brokers
KafkaServer {
    a.PlainLoginModule required
    user_müller="x";
    a.ScramLoginModule optional;
};
inside.KafkaServer { };
`

func TestFileAsEditorsSaveIt(t *testing.T) {
	utf16 := []byte{0xff, 0xfe}
	for _, r := range sample {
		utf16 = append(utf16, byte(r), 0)
	}
	for name, text := range map[string]string{
		"clean":           sample,
		"CRLF, BOM":       "\ufeff" + strings.ReplaceAll(sample, "\n", "\r\n"),
		"Latin-1 comment": "// \xfc\n" + sample,
		"CR":              strings.ReplaceAll(sample, "\n", "\r"),
		"UTF-16":          string(utf16),
		"Latin-1":         strings.ReplaceAll(sample, "ü", "\xfc"),
	} {
		path := filepath.Join(t.TempDir(), "jaas.conf")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := ReadFile(path)
		want := "map[KafkaServer:[{a.PlainLoginModule map[user_müller:x] <nil> []} {a.ScramLoginModule map[] <nil> []}] inside.KafkaServer:[]]<nil>"
		if name == "Latin-1" {
			want = "line 4, column 5: this user cannot log in: is not UTF-8"
		}
		if got := fmt.Sprintf("%v%v", file, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestFileErrors(t *testing.T) {
	for change, want := range map[[2]string]string{
		{`"x";`, `"SECRET"`}:       "line 5, column 5: add a semicolon before this login module",
		{"optional;", "optional"}:  "line 6, column 1: the login module is not terminated",
		{"\n};", "\n}"}:            "line 6, column 1: add a semicolon after the closing brace",
		{"{ };", "{"}:              "line 7, column 21: the section does not end",
		{"inside.", ""}:            "line 7, column 1: an earlier section has the same name",
		{"// brokers", "# x"}:      "line 1, column 1: a comment starts with //",
		{"KafkaServer {", ""}:      "line 3, column 5: expected a section",
		{`"x";`, `"SECRET;`}:       "line 4, column 17: the quote is not closed",
		{`"x";`, `"x"; b=SECRET;`}: "only its last option ends with a semicolon",
	} {
		_, err := parseFile(strings.Replace(sample, change[0], change[1], 1))
		if !strings.Contains(fmt.Sprint(err), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: got %v, want %s", change, err, want)
		}
	}
}

// Java 17 loads each of these with the same options, unless a property is unknown or a problem is expected.
func TestWhatJavaLoads(t *testing.T) {
	t.Setenv("KAFKA_OPTS", "-Xmx1g -Dpw=p4ss -Dempty=")
	for _, c := range []struct{ options, want, warning, err string }{
		{options: `user_a="${pw}" b="x${/}${pw}y"`, want: "map[b:x/p4ssy user_a:p4ss]"},
		{options: `a="${{pw}}" b="${pw" c="$"`, want: "map[a:${{pw}} b:${pw c:$]"},
		{options: "/ user_old=x\n a=b / c=d\n", want: "map[a:b]"},
		{"user_a=\"open\n", "map[user_a:open]", "line 2, column 8: the value is read as Java reads it", ""},
		{`user_a=“x”`, "map[user_a:“x”]", "it has typographic quotes", ""},
		{"\u00a0user_a=x user_b=y", "map[user_b:y \u00a0user_a:]", "this user cannot log in: has a no-break space", ""},
		{"user_a=x user_a=\"\xfc\"", "map[user_a:]", "this user cannot log in: is not UTF-8", ""},
		{`user_a="${SECRET}" user_b=y`, "map[user_a: user_b:y]", "column 8: this user cannot log in: ${...} is not replaced", ""},
		{`password="${SECRET}"`, "map[password:]", "", "line 2, column 10: ${...} is not replaced"},
		{`scope="a${empty}"`, "map[scope:]", "", "${...} is not replaced"},
	} {
		file, err := parseFile("S { M required\n" + c.options + "; };\nOther { M required; };\n/* never closed")
		if err != nil || len(file["Other"]) != 1 || file["Other"][0].Err != nil {
			t.Errorf("%s: got %v, %v", c.options, file, err)
			continue
		}
		m := file["S"][0]
		warnings, problem := strings.Join(m.Warnings, "\n"), fmt.Sprint(m.Err)
		if fmt.Sprint(m.Options) != c.want || strings.Contains(warnings+problem, "SECRET") ||
			!strings.Contains(warnings, c.warning) || (warnings == "") != (c.warning == "") ||
			!strings.Contains(problem, c.err) || (m.Err == nil) != (c.err == "") {
			t.Errorf("%s: got %+v", c.options, m)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`M required a="b\"" /* c */ d='\7';`)
	f.Add(sample)
	f.Add(`S { M required a="${/}${{b}}${c}" / d`)
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = parseFile(text)
		_, _ = ParseLine(text)
		quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(text)
		if m, err := ParseLine(`M required password="` + quoted + `";`); err != nil || m.Options["password"] != text {
			t.Errorf("the password %q is read as %q, %v", text, m.Options["password"], err)
		}
	})
}
