package avro

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/schema/internal/jsondoc"
)

func isFloating(kind string) bool { return kind == "float" || kind == "double" }

// unquote reads a string as Java does if it is the default of a float or a double. Other values stay as they are. It
// reports false for a string that is not a number.
func unquote(kind string, value any) (any, bool) {
	text, quoted := value.(string)
	if !quoted || !isFloating(kind) {
		return value, true
	}
	text = strings.TrimSpace(text)
	for _, text := range []string{text, strings.TrimRight(text, "fFdD")} {
		if number, err := strconv.ParseFloat(text, 64); err == nil || errors.Is(err, strconv.ErrRange) {
			return floatValue(number), true
		}
	}
	return value, false
}

// floatValue returns a JSON value that Java reads as this double, and never as an integer.
func floatValue(number float64) any {
	switch {
	case math.IsNaN(number):
		return "NaN"
	case math.IsInf(number, 1):
		return "Infinity"
	case math.IsInf(number, -1):
		return "-Infinity"
	}
	text := strconv.FormatFloat(number, 'g', -1, 64)
	if isInteger(json.Number(text)) {
		text += ".0"
	}
	return json.Number(text)
}

func isInteger(number json.Number) bool { return !strings.ContainsAny(string(number), ".eE") }

func (p *printer) fieldDefault(t written, value any) {
	value, parses := unquote(t.kind, value)
	useless := !parses || p.isUseless(t, value)
	p.normalizes = p.normalizes || useless
	if p.form == textForm && !parses || p.form == normalizedForm && useless {
		return
	}
	p.member("default", p.rounded(t, value))
}

// isUseless reports whether a default is a string or a number that no reader can take for a value of t.
func (p *printer) isUseless(t written, value any) bool {
	switch value.(type) {
	case string:
		_, isNumber := unquote("double", value)
		return p.choices(t, "string", "bytes", "fixed", "enum") == nil && (!isNumber || p.choices(t, "float", "double") == nil)
	case json.Number:
		return p.choices(t, "int", "long", "float", "double") == nil
	}
	return false
}

// choices returns t or its branches, as far as they have one of the kinds.
func (p *printer) choices(t written, kinds ...string) (found []written) {
	if slices.Contains(kinds, t.kind) {
		return []written{t}
	}
	for i := 0; i < len(t.branches) && p.budget.Spend(1); i++ {
		if branch := p.part(t, t.branches[i]); slices.Contains(kinds, branch.kind) {
			found = append(found, branch)
		}
	}
	return found
}

// rounded returns a copy of a value in which the numbers that are equal for Java have one spelling. t is the type of the
// value, or zero if that is unknown.
func (p *printer) rounded(t written, value any) any {
	if p.form == textForm || !p.budget.Spend(1) {
		return value
	}
	switch value := value.(type) {
	case json.Number:
		return p.roundedNumber(t, value)
	case []any:
		var element written
		if arrays := p.choices(t, "array"); arrays != nil {
			element = p.part(arrays[0], arrays[0].content())
		}
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = p.rounded(element, item)
		}
		return items
	case map[string]any:
		return p.roundedObject(t, value)
	}
	return value
}

func (p *printer) roundedObject(t written, object map[string]any) map[string]any {
	var owner written
	if owners := p.choices(t, "map", "record", "error"); len(owners) == 1 {
		owner = owners[0]
	}
	types := map[string]written{}
	for _, field := range owner.fields() {
		name, _ := field["name"].(string)
		types[name] = p.part(owner, field["type"])
	}
	members := make(map[string]any, len(object))
	for key, member := range object {
		typ := types[key]
		if owner.kind == "map" {
			typ = p.part(owner, owner.content())
		}
		members[key] = p.rounded(typ, member)
	}
	return members
}

func (p *printer) roundedNumber(t written, number json.Number) any {
	if number == "-0" { // integers have only one zero
		number = "0"
	}
	types := p.choices(t, "int", "long", "float", "double")
	i := slices.IndexFunc(types, func(t written) bool { return isInteger(number) || isFloating(t.kind) })
	double, _ := number.Float64() // it is infinite if the number is too large
	switch {
	case i >= 0 && types[i].kind == "float":
		return floatValue(float64(float32(double)))
	case i >= 0 && types[i].kind == "double", types == nil && !isInteger(number):
		return floatValue(double)
	}
	return jsondoc.CanonicalNumbers(number)
}
