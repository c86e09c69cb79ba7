package schematest

import (
	"fmt"
	"strings"
)

// AvroFile is the text of a record and its full name.
type AvroFile struct{ Name, Text string }

// AvroFiles generates records as people write them, with much that Java prints differently. Each may use the types of
// those before it.
func AvroFiles(s *Source) (files []AvroFile) {
	g := avroFiles{Source: s}
	for range 1 + s.N(3) {
		files = append(files, g.record("", 2))
	}
	return files
}

type avroFiles struct {
	*Source
	names []string // the full names of the types so far
}

func (g *avroFiles) maybe(members ...string) string {
	if g.N(2) == 0 {
		return ""
	}
	return "," + g.pick(members...)
}

func (g *avroFiles) notes() string {
	return g.maybe(`"doc":"<a> \u00e9\n\"\/ 😀"`, `"doc":""`, `"doc":null`, `"doc":7`) +
		g.maybe(`"x":1.0`, `"x":1e22`, `"x":-0`, `"x":0.12345678901234567890123`, `"x":{"b":[1E2,null],"a":9007199254740993}`,
			`"x":1,"x":2`, `"logicalType":"other"`, `"connect.name":"c" /* comment */`)
}

// unused returns attributes that mean nothing in a type without a name.
func (g *avroFiles) unused() string {
	return g.notes() + g.maybe(`"name":"a-b"`, `"namespace":"z"`, `"aliases":["z"]`, `"size":10`, `"size":"x"`, `"symbols":["A"]`,
		`"fields":[{"name":"z","type":"int"}]`, `"default":[]`)
}

// define returns the attributes that all named types have, and the namespace of the new type.
func (g *avroFiles) define(namespace string) (attributes, own string) {
	name := fmt.Sprint("T", len(g.names))
	switch g.N(3) {
	case 0:
		own, attributes = namespace, `"name":"`+name+`"`+g.maybe(`"namespace":null`)
	case 1:
		own, attributes = "a.b", `"name":"a.b.`+name+`"`+g.maybe(`"namespace":"ignored"`)
	default:
		own = g.pick("a.b", "c", "")
		attributes = `"namespace":"` + own + `","name":"` + name + `"`
	}
	g.names = append(g.names, strings.TrimPrefix(own+"."+name, "."))
	aliases := g.maybe(`"aliases":[]`, `"aliases":["Z@","a.b.Y@","Z@"]`)
	return attributes + strings.ReplaceAll(aliases, "@", name) + g.notes() + g.maybe(`"items":"int"`), own
}

func (g *avroFiles) record(namespace string, depth int) AvroFile {
	attributes, namespace := g.define(namespace)
	name := g.names[len(g.names)-1]
	if namespace == "" { // Java does not find this name from another namespace until its definition is complete
		index := len(g.names) - 1
		g.names[index] = "int"
		defer func() { g.names[index] = name }()
	}
	var fields []string
	for i := range 1 + g.N(4) {
		aliases := g.maybe(`"aliases":["z@","y@","z@"]`, `"aliases":["f@"]`, `"aliases":[]`)
		fields = append(fields, strings.ReplaceAll(`{"name":"f@"`+aliases, "@", fmt.Sprint(i))+g.notes()+
			g.maybe(`"order":"ascending"`, `"order":"DESCENDING"`, `"size":1`)+`,"type":`+g.typeAndDefault(namespace, depth)+`}`)
	}
	return AvroFile{name, `{` + attributes + `,"type":"` + g.pick("record", "error") + `","fields":[` + strings.Join(fields, ",") + `]}`}
}

func (g *avroFiles) typeAndDefault(namespace string, depth int) string {
	floating := g.pick(`"float"`, `"double"`)
	number := g.pick("0", "-0.0", "0.1", "16777217", "2e23", "3.14159265358979323846")
	switch g.N(10 + depth) {
	case 0:
		return floating + `,"default":` + g.pick(number, `"`+number+`"`, `"NaN"`, `"-Infinity"`, `"1.5f"`)
	case 1:
		return `{"type":"array","items":` + floating + g.unused() + `}` + g.maybe(`"default":[`+number+`]`)
	case 2:
		return `{"type":"map","values":["long",` + floating + `]` + g.unused() + `}` + g.maybe(`"default":{"b":`+number+`,"a":1}`)
	case 3:
		return `{"type":` + g.pick(`"string"`, `"int"`, `"long"`) + g.unused() + `}` + g.maybe(`"default":1`, `"default":""`, `"default":null`)
	case 4:
		attributes, _ := g.define(namespace)
		return `{"type":"enum","symbols":["B","A"],` + attributes + g.maybe(`"default":"A"`, `"default":null`) + `}`
	case 5:
		attributes, _ := g.define(namespace)
		return `{"type":"fixed","size":2,` + attributes + g.maybe(`"logicalType":"decimal","precision":4,"scale":0`) + `}`
	case 6:
		return `{"type":"enum","name":"shared.Means","symbols":["CARD"]` + g.maybe(`"doc":"One"`, `"doc":"Two"`) + `}`
	case 7, 8, 9:
		name := g.pick(g.names...)
		return `["null","` + g.pick(name, strings.TrimPrefix(name, namespace+".")) + `"]` + g.maybe(`"default":null`)
	}
	return g.record(namespace, depth-1).Text
}
