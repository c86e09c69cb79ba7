package avro

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Encode appends the binary form of a JSON value. It does not use the library's encoder, which stores another value for
// some input, such as NaN for null, and writes maps in random order.
func (s *Schema) Encode(dst []byte, _ []int, text []byte) ([]byte, error) {
	value, err := jsondoc.Parse(string(text))
	if err != nil {
		return nil, err
	}
	e := encoder{out: dst}
	wrong := e.value(s.root, value, 0)
	if err := e.budget.Err("encoding the record"); err != nil {
		return nil, err
	}
	if wrong != nil {
		return nil, wrong.explain()
	}
	return e.out, nil
}

type encoder struct {
	out       []byte
	inDefault bool // in a default, unions do not name their branch, and decimals are written as their bytes
	budget    limit.Budget
}

// mismatch says why a value does not fit. Most are discarded while branches are tried, so the message is formatted late.
type mismatch struct {
	path   []string // from the value up
	reason string   // if it is empty, value is not a want
	value  any
	want   *node
}

func (m *mismatch) below(name string) *mismatch {
	m.path = append(m.path, name)
	return m
}

func (m *mismatch) explain() error {
	if m.reason == "" {
		m.reason = fmt.Sprintf("%.60s does not fit the type %s", jsondoc.Print(m.value), describe(m.want))
	}
	if slices.Reverse(m.path); len(m.path) == 0 {
		return fmt.Errorf("the value %s", m.reason)
	}
	return fmt.Errorf("field %s: %s", strings.Join(m.path, "."), m.reason)
}

func describe(n *node) string {
	switch {
	case n.precision > 0:
		return fmt.Sprintf("decimal with precision %d and scale %d", n.precision, n.scale)
	case n.time.name != "":
		return fmt.Sprintf("%s; write a number, or a text such as %q", n.time.name, n.time.example())
	case n.kind == "fixed":
		return fmt.Sprintf("%s of %d bytes", n.name, n.size)
	case n.kind == "enum":
		return fmt.Sprint(n.name, " ", n.symbols)
	case n.kind == "union":
		var names []string
		for _, branch := range n.children {
			names = append(names, branch.name)
		}
		return strings.Join(names, " or ")
	}
	return n.name
}

func (e *encoder) long(value int) { e.out = binary.AppendVarint(e.out, int64(value)) }

func (e *encoder) value(n *node, value any, depth int) *mismatch {
	if !e.budget.Descend(depth) {
		return &mismatch{}
	}
	if n.kind == "union" {
		return e.union(n, value, depth+1)
	}
	if reason := misreading(n, value); reason != "" && !e.inDefault {
		return &mismatch{reason: reason}
	}
	fits := false
	switch value := value.(type) {
	case nil:
		fits = n.kind == "null"
	case bool:
		fits = n.kind == "boolean"
		e.out, _ = binary.Append(e.out, binary.LittleEndian, value)
	case json.Number:
		fits = e.budget.Spend(len(value)/16) && e.number(n, string(value))
	case string:
		fits = e.budget.Spend((len(value)+len(n.symbols))/16) && e.text(n, value)
	case []any:
		if n.kind == "array" {
			return e.array(n, value, depth+1)
		}
	case map[string]any:
		if n.kind == "map" {
			return e.entries(n, value, depth+1)
		} else if n.kind == "record" {
			return e.record(n, value, depth+1)
		}
	}
	if !fits {
		return &mismatch{value: value, want: n}
	}
	return nil
}

func (e *encoder) number(n *node, text string) bool {
	switch n.kind {
	case "int", "long":
		value, err := strconv.ParseInt(text, 10, 64)
		e.out = binary.AppendVarint(e.out, value)
		return err == nil && (n.kind == "long" || value == int64(int32(value)))
	case "float":
		value, err := strconv.ParseFloat(text, 32)
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(value)))
		return err == nil
	case "double":
		value, err := strconv.ParseFloat(text, 64)
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(value))
		return err == nil
	}
	if n.precision == 0 || e.inDefault || !e.budget.Spend(n.size/16+n.precision/16) {
		return false
	}
	data := decimalBytes(n, text)
	return data != nil && e.bytes(n, data)
}

func (e *encoder) text(n *node, text string) bool {
	switch n.kind {
	case "string":
		e.long(len(text))
		e.out = append(e.out, text...)
		return true
	case "int", "long":
		if n.time.name == "" || e.inDefault || !e.budget.Spend(8) {
			return false
		}
		count, ok := n.time.parse(text)
		e.out = binary.AppendVarint(e.out, count)
		return ok
	case "enum":
		i := slices.Index(n.symbols, text)
		e.long(i)
		return i >= 0
	case "float", "double":
		return (e.inDefault || text == "NaN" || text == "Infinity" || text == "-Infinity") && e.number(n, text)
	case "bytes", "fixed":
		if n.precision > 0 && !e.inDefault {
			return e.number(n, text)
		}
		var data []byte
		for _, r := range text {
			if r > math.MaxUint8 {
				return false
			}
			data = append(data, byte(r))
		}
		return e.bytes(n, data)
	}
	return false
}

func (e *encoder) bytes(n *node, data []byte) bool {
	if n.kind == "bytes" {
		e.long(len(data))
	}
	e.out = append(e.out, data...)
	return n.kind == "bytes" || len(data) == n.size
}

func (e *encoder) array(n *node, items []any, depth int) *mismatch {
	if len(items) > 0 {
		e.long(len(items))
	}
	for i, item := range items {
		if wrong := e.value(n.children[0], item, depth); wrong != nil {
			return wrong.below(strconv.Itoa(i))
		}
	}
	e.long(0)
	return nil
}

// entries sorts a map, because equal keys of records must have equal bytes for partitioning and compaction.
func (e *encoder) entries(n *node, object map[string]any, depth int) *mismatch {
	if len(object) > 0 {
		e.long(len(object))
	}
	e.budget.Spend(2 * len(object))
	for _, key := range slices.Sorted(maps.Keys(object)) {
		e.budget.Spend(len(key) / 16)
		e.long(len(key))
		e.out = append(e.out, key...)
		if wrong := e.value(n.children[0], object[key], depth); wrong != nil {
			return wrong.below(key)
		}
	}
	e.long(0)
	return nil
}

func (e *encoder) record(n *node, object map[string]any, depth int) *mismatch {
	inDefault := e.inDefault
	e.budget.Spend(len(object))
	for key := range object {
		if !inDefault && (len(key) > limit.Name || !n.hasField(key)) {
			return &mismatch{path: []string{key}, reason: "the schema has no such field"}
		}
	}
	for _, f := range n.fields {
		value, given := object[f.name]
		if !given && f.hasDefault {
			value, given, e.inDefault = f.fallback, true, true
		}
		wrong := e.value(f.typ, value, depth) // the input may omit a field that can be null
		if e.inDefault = inDefault; !given && (wrong != nil || inDefault) {
			wrong = &mismatch{reason: "it is missing, and has no default"}
		}
		if wrong != nil {
			return wrong.below(f.name)
		}
	}
	return nil
}

// union takes the branch that the value names, or else the first that fits among those that keep it best.
func (e *encoder) union(n *node, value any, depth int) *mismatch {
	e.budget.Spend(len(n.children) / 4)
	if object, _ := value.(map[string]any); len(object) == 1 && !e.inDefault {
		for tag, tagged := range object {
			if i := branchNamed(n, tag); i >= 0 {
				e.long(i)
				return e.value(n.children[i], tagged, depth)
			}
		}
	}
	var closest *mismatch
	start := len(e.out)
	for rank := range 3 {
		for i, branch := range n.children {
			if e.rank(branch, value) != rank {
				continue
			}
			e.long(i)
			wrong := e.value(branch, value, depth)
			if wrong == nil {
				return nil
			}
			e.out = e.out[:start]
			if len(wrong.path) > 0 || isOptional(n, i) {
				closest = cmp.Or(closest, wrong)
			}
		}
	}
	return cmp.Or(closest, &mismatch{value: value, want: n})
}

// rank puts the branches last that round a number or reinterpret a string.
func (e *encoder) rank(branch *node, value any) int {
	_, isText := value.(string)
	switch {
	case e.inDefault:
		return 0
	case branch.kind == "float", isText && branch.time.name != "":
		return 2
	case branch.kind == "double", branch.kind == "bytes", branch.kind == "fixed":
		return 1
	}
	return 0
}

func branchNamed(union *node, tag string) int {
	if i := slices.IndexFunc(union.children, func(branch *node) bool { return branch.name == tag }); i >= 0 {
		return i
	}
	return slices.IndexFunc(union.children, func(branch *node) bool { return shortName(branch.name) == tag })
}

// isOptional reports whether the only alternative to branch i is null.
func isOptional(union *node, i int) bool {
	return len(union.children) == 1 || len(union.children) == 2 && union.children[1-i].kind == "null"
}
