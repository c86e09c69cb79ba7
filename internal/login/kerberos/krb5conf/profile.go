package krb5conf

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/internal/files/textfile"
)

const (
	maxFileBytes = 1 << 20
	maxFiles     = 100
	maxPathBytes = 1024 // of the names of a section and its nested groups
)

// profile has the values of all files in the order in which they were read.
type profile struct {
	values map[string][]string
	files  int
}

func keyOf(path []string) string { return strings.Join(path, "\n") }

// Values returns the values at a path such as "realms", "EXAMPLE.COM", "kdc".
func (p *profile) Values(path ...string) []string { return p.values[keyOf(path)] }

// Default returns a value of [libdefaults], or "". Of several, the first counts.
func (p *profile) Default(name string) string {
	if values := p.Values("libdefaults", name); len(values) > 0 {
		return values[0]
	}
	return ""
}

func (p *profile) readFile(path string) error {
	if p.files++; p.files > maxFiles {
		return fmt.Errorf("%s: more than %d files are included; does one include itself?", path, maxFiles)
	}
	text, err := textfile.ReadFile(path, maxFileBytes)
	if err != nil {
		return err
	}
	return p.parse(path, text)
}

// readDir skips the names that MIT's Kerberos skips, such as backups.
func (p *profile) readDir(dir string) error {
	included := regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if err == nil && !entry.IsDir() && included.MatchString(entry.Name()) {
			err = p.readFile(filepath.Join(dir, entry.Name()))
		}
	}
	return err
}

func (p *profile) parse(file, text string) (err error) {
	var path []string // the section and the open groups
	var lastName string
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(strings.ReplaceAll(line, "\t", " "))
		if rest, opens := strings.CutPrefix(line, "{"); opens && path != nil && len(keyOf(path)) <= maxPathBytes {
			path, line = append(path, lastName), strings.TrimSpace(rest) // Java takes a relation after the brace
		}
		word, rest, _ := strings.Cut(line, " ")
		name, value, isRelation := strings.Cut(line, "=")
		name, value = strings.TrimRight(name, " *"), strings.TrimSpace(value)
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case word == "include":
			err = p.readFile(strings.TrimSpace(rest))
		case word == "includedir":
			err = p.readDir(strings.TrimSpace(rest))
		case line[0] == '[' && strings.Contains(line, "]"):
			path = []string{strings.ToLower(strings.TrimSpace(line[1:strings.IndexByte(line, ']')]))}
		case path == nil: // text before the first section is a comment
		case len(keyOf(path)) > maxPathBytes:
			err = fmt.Errorf("%s, line %d: the groups are nested too deeply; close them with }", file, i+1)
		case line[0] == '}' && len(path) > 1:
			path = path[:len(path)-1]
		case !isRelation:
			err = fmt.Errorf("%s, line %d: expected [SECTION] or NAME = VALUE", file, i+1)
		case value == "":
			lastName = name
		case value[0] == '{':
			path = append(path, name)
		default:
			key := keyOf(append(path, name))
			p.values[key] = append(p.values[key], strings.Trim(value, `"'`))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
