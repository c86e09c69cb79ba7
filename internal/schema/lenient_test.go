package schema

import (
	"strings"
	"testing"
)

func TestLenientUnionKeepsItsAlternatives(t *testing.T) {
	event := func(names ...string) string {
		return `{"type":"object","additionalProperties":false,"properties":{"` +
			strings.Join(names, `":{"type":"integer"},"`) + `":{"type":"integer"}}}`
	}
	union := func(events ...string) string { return `{"oneOf":[` + strings.Join(events, ",") + `]}` }
	beside := func(keywords, union string) string { return `{` + keywords + `,` + union[1:] }
	kind := func(name, event string) string {
		return strings.Replace(event, `"properties":{`, `"properties":{"kind":{"const":"`+name+`"},`, 1)
	}
	paid, refunded, null := event("id", "amount"), event("id", "refund"), `{"type":"null"}`
	both := union(paid, refunded)
	const common = `"additionalProperties":false,"properties":{"a":{}`
	either := union(`{"required":["a"]}`, `{"required":["b"]}`)
	for name, c := range map[string]struct {
		reader, writer string
		compatible     bool
	}{
		"dropped":                     {union(paid), both, false},
		"dropped for null":            {union(paid, null), both, false},
		"dropped with the union":      {paid, both, false},
		"dropped beside a type":       {beside(`"type":"object"`, union(paid, null)), beside(`"type":"object"`, both), false},
		"replaced":                    {union(paid, event("parcel")), both, false},
		"replaced beside a shared id": {union(paid, event("id", "parcel")), both, false},
		"one loses all of its own":    {union(paid, event("id")), both, true},
		"a kind renames its own":      {union(kind("paid", paid), kind("refunded", event("id", "sum"))), union(kind("paid", paid), kind("refunded", refunded)), true},
		"merged":                      {union(event("id", "amount", "refund"), null), both, true},
		"added":                       {union(paid, refunded, event("parcel")), both, true},
		"one loses a property":        {union(paid, event("refund")), both, true},
		"one shrinks around another":  {union(event("id"), paid), union(event("id"), event("id", "amount", "tax")), true},
		"optional object loses one":   {union(null, event("id")), union(null, paid), true},
		"common properties lose one":  {beside(common+`}`, either), beside(common+`,"c":{}}`, either), true},
	} {
		problems, err := parse(t, JSON, c.reader).CanRead(parse(t, JSON, c.writer), Options{Lenient: true})
		if err != nil || (len(problems) == 0) != c.compatible {
			t.Errorf("%s: got %q, %v", name, problems, err)
		}
	}
}
