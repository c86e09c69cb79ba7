package declared

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"gregor/internal/limits/units"
)

// The file is read from the library's nodes, and not decoded into structs. So each value has its line and stays the text
// that was written: the topic 010 is not 8, and the user no is not false.

const (
	maxFileBytes = 8 << 20
	// maxExpandedBytes limits what aliases, named files and the combinations of ACLs can make of a small file.
	maxExpandedBytes = 64 << 20
	nodeBytes        = 64 // what a value counts besides its text
	maxMergeDepth    = 8
)

// resetValue returns a key to the value that it inherits. YAML's null is refused instead, because a template also
// writes that for a value which somebody forgot.
const resetValue = "<default>"

// reader keeps its first error, and returns zero values from then on.
type reader struct {
	name     string // of the file that is being read
	getenv   func(string) string
	expanded int
	seen     map[string]position // what must be declared only once
	opened   map[string]bool     // absolute paths
	state    State
	err      error

	optionalPasswords bool // see ReadFileForDev
}

type position struct {
	file string
	line int
}

func (r *reader) at(line int) place { return place(r.name + ":" + strconv.Itoa(line)) }

func (r *reader) check(n *yaml.Node, err error) {
	if r.err == nil && err != nil {
		r.err = r.at(n.Line).wrap(err)
	}
}

func (r *reader) failf(n *yaml.Node, format string, args ...any) {
	r.check(n, fmt.Errorf(format, args...))
}

// documents returns the roots that are not empty.
func documents(text string) (roots []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); err == io.EOF {
			return roots, nil
		} else if err != nil {
			return nil, err
		}
		roots = append(roots, slices.DeleteFunc(document.Content, isNull)...)
	}
}

// syntaxError names the line with which the error appears. The library names the start of the enclosing block, or none.
func (r *reader) syntaxError(text string, err error) error {
	lines := strings.SplitAfter(text, "\n")
	index := sort.Search(len(lines)-1, func(i int) bool {
		_, early := documents(strings.Join(lines[:i+1], ""))
		return early != nil && early.Error() == err.Error()
	})
	at, line := r.at(index+1), lines[index]
	switch {
	case strings.HasPrefix(strings.TrimLeft(line, " -"), "\t"):
		return at.errorf("the line is indented with a tab, which YAML forbids; use spaces")
	case !utf8.ValidString(line):
		return at.errorf("the line is not UTF-8; save the file in that encoding")
	}
	for i := max(index-1, 0); i <= index; i++ { // after a key, it makes the next line fail
		if strings.Contains(lines[i], "\u00a0") {
			return r.at(i + 1).errorf("the line has a no-break space, as text from a web page does; use an ordinary one")
		}
	}
	cause := regexp.MustCompile(`^yaml: (line \d+: )?`).ReplaceAllString(err.Error(), "")
	return at.errorf("invalid YAML (%.200s); check the indentation, and quote a value with characters such as * or :", cause)
}

func isNull(n *yaml.Node) bool { return n.Tag == "!!null" }

func (r *reader) charge(n *yaml.Node, size int) {
	r.expanded += size
	if r.expanded > maxExpandedBytes {
		r.failf(n, "with its aliases, files and ACLs written out, the state exceeds %d MiB; apply it in parts",
			maxExpandedBytes>>20)
	}
}

// resolve follows an alias. It returns nil for nil, and after an error.
func (r *reader) resolve(n *yaml.Node) *yaml.Node {
	if n == nil {
		return nil
	}
	target := cmp.Or(n.Alias, n)
	r.charge(n, nodeBytes+len(target.Value))
	if target.Style&yaml.TaggedStyle != 0 && target.Tag != "!!str" {
		r.failf(n, "the tag %.40s is not supported; remove it, or quote the value", target.Tag)
	}
	if r.err != nil {
		return nil
	}
	return target
}

// pair is a key of a map with its value.
type pair struct{ key, value *yaml.Node }

// pairs returns the entries of a map in their order, followed by those that << adds.
func (r *reader) pairs(n *yaml.Node, what string, depth int) (all []pair) {
	if n = r.resolve(n); n == nil || isNull(n) {
		return nil
	}
	if n.Kind != yaml.MappingNode {
		r.failf(n, "%s must consist of lines of the form key: value", what)
		return nil
	}
	lines := map[string]int{}
	var merged []pair
	for entry := range slices.Chunk(n.Content, 2) {
		key, value := r.resolve(entry[0]), entry[1]
		switch {
		case key == nil:
			return nil
		case lines[key.Value] > 0:
			r.failf(key, "the key %.100q is already in line %d; remove one, or begin a new entry with a dash",
				key.Value, lines[key.Value])
		case key.Tag != "!!merge":
			all = append(all, pair{key, value})
		case depth == maxMergeDepth:
			r.failf(key, "<< is nested more than %d deep, or includes itself; write the keys out", maxMergeDepth)
		default:
			for _, other := range r.oneOrMany(value) {
				merged = append(merged, r.pairs(other, "what << names", depth+1)...)
			}
		}
		lines[key.Value] = key.Line
	}
	for _, p := range merged {
		if lines[p.key.Value] == 0 {
			lines[p.key.Value] = p.key.Line
			all = append(all, p)
		}
	}
	return all
}

func (r *reader) oneOrMany(n *yaml.Node) []*yaml.Node {
	switch n = r.resolve(n); {
	case n == nil:
		return nil
	case n.Kind == yaml.SequenceNode:
		return n.Content
	}
	return []*yaml.Node{n}
}

func (r *reader) scalar(n *yaml.Node, key string) string {
	switch n = r.resolve(n); {
	case n == nil:
		return ""
	case n.Kind != yaml.ScalarNode:
		r.failf(n, "%.100s must be one value; if it is a text with brackets, quote it", key)
	case isNull(n):
		r.failf(n, "%.100s has no value; give one, in quotes if it is empty or null", key)
	}
	return n.Value
}

// entry is a map with fixed keys. Its methods return the zero value for a key that is absent.
type entry struct {
	*reader
	node   *yaml.Node
	values map[string]*yaml.Node
}

// entry ignores the keys that begin with x-, under which a file can keep anchors.
func (r *reader) entry(n *yaml.Node, what string, keys ...string) entry {
	e := entry{r, n, map[string]*yaml.Node{}}
	for _, p := range r.pairs(n, what, 0) {
		if key := p.key.Value; slices.Contains(keys, key) {
			e.values[key] = p.value
		} else if !strings.HasPrefix(key, "x-") {
			r.failf(p.key, "%s has no key %.100q; use %s", what, key, strings.Join(keys, ", "))
		}
	}
	return e
}

func (e entry) place() place { return e.at(e.node.Line) }

func (e entry) has(key string) bool { return e.values[key] != nil }

// each reads the entries of a list.
func (e entry) each(key string, read func(*yaml.Node)) {
	list := e.resolve(e.values[key])
	if list == nil || isNull(list) {
		return
	}
	if list.Kind != yaml.SequenceNode {
		e.failf(list, "%s must be a list; begin each entry with a dash", key)
	}
	for _, item := range list.Content {
		if e.err == nil {
			read(item)
		}
	}
}

// once refuses a second declaration of a thing.
func (e entry) once(format string, args ...any) {
	thing := fmt.Sprintf(format, args...)
	if first, ok := e.seen[thing]; ok && first.file == e.name {
		e.failf(e.node, "%.300s is already declared in line %d; keep one of the two", thing, first.line)
	} else if ok {
		e.failf(e.node, "%.300s is already declared at %s:%d; keep one of the two", thing, first.file, first.line)
	}
	e.seen[thing] = position{e.name, e.node.Line}
}

func (e entry) text(key string) string {
	text := e.scalar(e.values[key], key)
	if e.has(key) && text == "" {
		e.failf(e.values[key], "%s is empty; give a value, or leave the key out", key)
	}
	return text
}

func (e entry) required(key string) string {
	if !e.has(key) {
		e.failf(e.node, "the entry has no %s; add that key", key)
	}
	return e.text(key)
}

// texts takes one value or a list. An empty list is refused, because no host would mean every host.
func (e entry) texts(key string) (all []string) {
	for _, item := range e.oneOrMany(e.values[key]) {
		all = append(all, e.scalar(item, key))
	}
	if e.has(key) && len(all) == 0 {
		e.failf(e.values[key], "%s is empty; give a value, or leave the key out", key)
	}
	return all
}

// names is texts for an ACL. A list without its brackets would be one name, and a denial of it would stop nobody.
func (e entry) names(key string) []string {
	if n := e.resolve(e.values[key]); n != nil && looksLikeList(n.Value) {
		e.failf(n, "%s %.100q would be one name; write [%.100s] for several, or [%.100q] for one", key, n.Value, n.Value, n.Value)
	}
	return e.texts(key)
}

// looksLikeList is false for the distinguished name of a certificate.
func looksLikeList(name string) bool {
	return strings.Contains(name, ",") && !strings.Contains(name, "=")
}

func (e entry) flag(key string) bool {
	text := e.text(key)
	switch strings.ToLower(text) {
	case "true", "yes", "on":
		return true
	case "", "false", "no", "off":
	default:
		e.failf(e.values[key], "%s is %.40q; write true or false", key, text)
	}
	return false
}

// count returns -1 for a key that is absent.
func (e entry) count(key string, highest int) int {
	if !e.has(key) {
		return -1
	}
	n, err := parseCount(key, e.text(key), highest)
	e.check(e.values[key], err)
	return n
}

func parseCount(what, text string, highest int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n == 0 || n < -1 || n > highest {
		return 0, fmt.Errorf("%s is %.40q; write a whole number from 1 to %d", what, text, highest)
	}
	return n, nil
}

func (e entry) duration(key string) *time.Duration {
	if !e.has(key) {
		return nil
	}
	d, err := units.ParseDuration(e.text(key))
	if err != nil {
		e.failf(e.values[key], "%s is %.40q; write a time with its unit, such as 30s, 5m or 2h", key, e.text(key))
	}
	return &d
}

// path is relative to the folder of the file.
func (e entry) path(key string) string {
	path := e.text(key)
	if !filepath.IsAbs(path) {
		path = absolute(filepath.Join(filepath.Dir(e.name), path))
	}
	e.opened[path] = true
	return path
}

// setting returns a value below config as a broker takes it: a list with commas, and a number without a unit.
func (r *reader) setting(p pair) string {
	var items []string
	for _, item := range r.oneOrMany(p.value) {
		if isNull(item) {
			r.failf(item, "%.100s has no value; give one, \"\" for an empty one, or %s to reset it", p.key.Value, resetValue)
		}
		text := r.scalar(item, p.key.Value)
		// Helm writes large numbers with an exponent.
		if n, err := strconv.ParseFloat(text, 64); err == nil && strings.Contains(text, "e+") {
			text = formatNumber(n)
			if n == math.MaxInt64 { // Kafka's "never", rounded up
				text = strconv.FormatInt(math.MaxInt64, 10)
			}
		}
		items = append(items, strings.TrimSpace(text))
	}
	value, err := units.Convert(p.key.Value, strings.Join(items, ","))
	r.check(p.key, err)
	return value
}

func formatNumber(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
