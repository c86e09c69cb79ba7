package schema

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// series joins n copies of pattern, in which {i} counts from 1 and {i-1} from 0.
func series(n int, pattern, separator string) string {
	copies := make([]string, n)
	for i := range copies {
		copies[i] = strings.ReplaceAll(strings.ReplaceAll(pattern, "{i}", strconv.Itoa(i+1)), "{i-1}", strconv.Itoa(i))
	}
	return strings.Join(copies, separator)
}

func nest(n int, opening, core, closing string) string {
	return strings.Repeat(opening, n) + core + strings.Repeat(closing, n)
}

// doubling is an Avro record that takes no bytes, and whose value doubles with each level.
func doubling(levels int, attributes string) string {
	return record(`{"name":"f","type":{"type":"record","name":"T0","fields":[]}` + attributes + `},` +
		series(levels, `{"name":"f{i}","type":{"type":"record","name":"T{i}","fields":[{"name":"a","type":"T{i-1}"`+
			attributes+`},{"name":"b","type":"T{i-1}"`+attributes+`}]}`+attributes+`}`, ","))
}

// use parses a schema, and then decodes the payload, encodes the value or compares the schema with writer or itself.
type use struct {
	typ                  Type
	text, payload, value string
	writer               string
	refs                 []Reference
}

func (u use) run() error {
	s, err := Parse(u.typ, u.text, u.refs)
	switch {
	case err != nil:
	case u.payload != "":
		_, err = s.Decode(nil, []byte(u.payload), 1<<20)
	case u.value != "":
		_, err = s.Encode(nil, nil, []byte(u.value))
	case u.writer != "":
		_, err = s.CanRead(must(Parse(u.typ, u.writer, nil)), Options{})
	default:
		_, err = s.CanRead(s, Options{})
	}
	return err
}

func TestCostlyInputIsRefused(t *testing.T) {
	long := strings.Repeat("n", 100_000)
	var public, many []Reference
	for i := range 40 {
		public = append(public, Reference{strconv.Itoa(i), proto3 + series(i, `import public "{i-1}";`, "")})
	}
	for i := range MaxReferences + 1 {
		many = append(many, Reference{strconv.Itoa(i), `{}`})
	}
	for name, u := range map[string]use{
		"size":           {text: `"int"` + strings.Repeat(" ", MaxSize)},
		"references":     {typ: JSON, text: `{}`, refs: many},
		"deep reference": {text: `"int"`, refs: []Reference{{"a", nest(201, "[", "", "]")}}},
		"deep value":     {typ: JSON, text: `{}`, value: nest(201, "[", "", "]")},

		"Avro name": {text: `{"type":"fixed","size":1,"name":"F","namespace":"` + long + `"}`},
		"Avro equal names": {text: `[` + series(2000, `{"type":"fixed","size":1,"name":"n{i}.F"}`, ",") + `]`,
			writer: `[` + series(2000, `{"type":"fixed","size":1,"name":"m{i}.F"}`, ",") + `]`},
		"Avro nulls":     {text: `{"type":"array","items":"null"}`, payload: "\xfe\xff\xff\xff\xff\x7f\x00"},
		"Avro endless":   {text: withField(`"R"`), payload: "x"},
		"Avro doubling":  {text: doubling(50, ``), payload: "x"},
		"Avro defaults":  {text: doubling(24, `,"default":{}`)},
		"Avro reference": {text: `"R"`, refs: []Reference{{"R", doubling(24, `,"default":{}`)}}},
		"Avro many omitted": {text: `{"type":"array","items":` + withField(`"string","default":"`+long+`"`) + `}`,
			value: `[` + series(2000, `{}`, ",") + `]`},
		"Avro backtracking": {text: withField(`["null","R",{"type":"record","name":"S","fields":[{"name":"a","type":["R","S"]}]}]`),
			value: nest(40, `{"a":`, `1`, `}`)},

		"Protobuf depth":    {typ: Protobuf, text: `option a = ` + nest(5000, `{ /* } */ b: "}" a `, "{}", "}") + `;`},
		"Protobuf dots":     {typ: Protobuf, text: `option ` + series(5000, `(a)`, ".") + ` = 1;`},
		"Protobuf fields":   {typ: Protobuf, text: message(series(15_000, `optional M f{i} = {i};`, ""))},
		"Protobuf name":     {typ: Protobuf, text: `message ` + long + ` {}`},
		"Protobuf imports":  {typ: Protobuf, text: `import "39";`, refs: public},
		"Protobuf messages": {typ: Protobuf, text: message(`repeated M a = 1;`), payload: strings.Repeat("\x0a\x00", 1<<20)},

		"JSON depth":  {typ: JSON, text: nest(201, `{"not":`, `{}`, `}`)},
		"JSON places": {typ: JSON, text: `{"properties":{"` + long + `":{"allOf":[` + series(50_000, `{}`, ",") + `]}}}`},
		"JSON parts":  {typ: JSON, text: `{"allOf":[` + series(3000, `{"pattern":"{i}"}`, ",") + `]}`},
		"JSON doubling": {typ: JSON, value: `1`,
			text: `{"$ref":"#/50","0":{},` + series(50, `"{i}":{"allOf":[{"$ref":"#/{i-1}"},{"$ref":"#/{i-1}"}]}`, ",") + `}`},
		"JSON pattern": {typ: JSON, text: `{"pattern":"` + strings.Repeat("a{1000}", 3000) + `"}`, value: `""`},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := u.run()
			runtime.ReadMemStats(&after)
			if !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrTooComplex) {
				t.Errorf("got %v", err)
			}
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 200<<20 {
				t.Errorf("the refusal allocated %d MiB", allocated>>20)
			}
		})
	}
}

func TestLargeSchemasAreAccepted(t *testing.T) {
	for typ, text := range map[Type]string{
		Avro: record(series(500, `{"name":"f{i}","type":{"type":"record","name":"T{i}","fields":[`+
			series(20, `{"name":"a_usual_field_{i}","type":["null","string"],"default":null}`, ",")+`]}}`, ",")),
		Protobuf: proto3 + series(500, `message M{i} { `+series(20, `string field{i} = {i};`, "\n")+` }`, "\n"),
		JSON: `{"oneOf":[` + series(500, `{"required":["f{i}"],"properties":{`+
			series(20, `"field{i}":{"type":"string"}`, ",")+`}}`, ",") + `]}`,
	} {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		s := parse(t, typ, text)
		runtime.GC()
		runtime.ReadMemStats(&after)
		if held := int(after.HeapAlloc) - int(before.HeapAlloc); held > s.Size() {
			t.Errorf("%s: the schema holds %d bytes, but its Size is %d", typ, held, s.Size())
		}
		if problems, err := s.CanRead(s, Options{}); len(problems) > 0 || err != nil {
			t.Errorf("%s: %q, %v", typ, problems, err)
		}
	}
}
