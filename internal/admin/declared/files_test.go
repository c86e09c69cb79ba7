package declared

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeFiles makes a link of a text that begins with an arrow.
func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for path, text := range files {
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if target, isLink := strings.CutPrefix(text, "-> "); err == nil && isLink {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestFilesAndFoldersAreOneState(t *testing.T) {
	writeFiles(t, map[string]string{
		"map/..2026/b.yaml": "topics: [{name: b}]\nschemas: [{subject: s, file: a.json, type: json}]",
		"map/..data":        "-> ..2026",
		"map/b.yaml":        "-> ..data/b.yaml",
		"map/a.json":        `{"type": "string"}`,
		"map/a0.json":       `{"topics": [{"name": "d"}]}`,
		"map/c.YML":         "topics: [{name: c}]",
		"map/.#c.yaml":      "-> nowhere",
		"map/c.yaml~":       "?",
		"map/old.yaml/e":    "?",
		"map/secret":        "wrong",
		"team/a.yaml":       "topics: [{name: a}]\nusers: [{name: ann, password-file: secret}]",
		"team/secret":       "right",
	})
	s, err := ReadFiles([]string{"team/a.yaml", "map/", "-", "./team"}, strings.NewReader("topics: [{name: e}]"), nil)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.ReplaceAll(listTopics(s), " partitions=-1 replicas=-1", "")
	if got != "a;b;c;d;e;" || s.users[0].password != "right" || s.topics[1].place != "map/b.yaml:1" {
		t.Errorf("got %s, %v and %s", got, s.users, s.topics[1].place)
	}
}

func TestBadFolderNamesItsFile(t *testing.T) {
	writeFiles(t, map[string]string{
		"twice/a.yaml": "\ntopics: [{name: a}]", "twice/b.yaml": "topics: [{name: a}]",
		"none/README": "", "none/sub/a.yaml": "topics: []",
		"cut/a.yaml": "topics: []", "cut/b.yaml": "",
		"link/a.yaml": "topics: []", "link/b.yaml": "-> nowhere",
	})
	for folder, want := range map[string]string{
		"twice": `twice/b.yaml:1: topic "a" is already declared at twice/a.yaml:2`,
		"none":  "none: the folder has no .yaml",
		"cut":   "cut/b.yaml:1: the file is empty",
		"link":  "link/b.yaml: no such file",
	} {
		if _, err := ReadFile(folder, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", folder, err, want)
		}
	}
}
