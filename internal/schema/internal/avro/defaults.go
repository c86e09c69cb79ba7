package avro

import (
	"encoding/json"
	"slices"
	"strconv"

	"gregor/internal/schema/internal/limit"
)

// hiddenDefault is the property that holds a default while the library must not see it.
const hiddenDefault = "hidden default"

// checkDefaults limits the size of defaults before the library expands them. The default of a record takes the defaults
// of its omitted fields, so its size can double with each type.
func checkDefaults(documents []any) error {
	var hidden []map[string]any
	eachObject(documents, "", func(object map[string]any, _ string) {
		if list, _ := object["default"].([]any); len(list) > 0 || is[map[string]any](object["default"]) {
			rename(object, "default", hiddenDefault)
			hidden = append(hidden, object)
		}
	})
	if len(hidden) == 0 {
		return nil
	}
	codec, err := compileTogether(documents)
	if err != nil {
		return err
	}
	for _, object := range hidden {
		rename(object, hiddenDefault, "default")
	}
	var budget limit.Budget
	for _, n := range linked(codec.Root()).named {
		for _, f := range n.fields {
			expand(f.typ, f.fallback, &budget, 0)
		}
	}
	return budget.Err("expanding the defaults")
}

func rename(object map[string]any, from, to string) {
	object[to] = object[from]
	delete(object, from)
}

// expand pays for a value with all the defaults that it takes, in every branch of a union that it could mean.
func expand(n *node, value any, budget *limit.Budget, depth int) {
	if !budget.Descend(depth) {
		return
	}
	object, _ := value.(map[string]any)
	if n.kind == "union" {
		for _, branch := range n.children {
			expand(branch, value, budget, depth+1)
			for tag, tagged := range object {
				if len(object) > 1 || shortName(tag) != shortName(branch.name) {
					break
				}
				expand(branch, tagged, budget, depth+1)
			}
		}
		return
	}
	switch value := value.(type) {
	case string:
		budget.Spend((len(value) + len(n.symbols)) / 16)
	case []byte:
		budget.Spend(len(value) / 16)
	case json.Number:
		budget.Spend(n.size/16 + n.scale/16) // a decimal is padded
	case []any:
		for i := 0; i < len(value) && n.kind == "array"; i++ {
			expand(n.children[0], value[i], budget, depth+1)
		}
	case map[string]any:
		expandObject(n, value, budget, depth+1)
	}
}

func expandObject(n *node, object map[string]any, budget *limit.Budget, depth int) {
	budget.Spend(8 + len(object))
	if n.kind == "map" {
		for key, value := range object {
			budget.Spend(len(key) / 16)
			expand(n.children[0], value, budget, depth)
		}
	}
	for _, f := range n.fields {
		value, given := object[f.name]
		if !given {
			value = f.fallback
		}
		expand(f.typ, value, budget, depth)
		for _, alias := range f.aliases {
			expand(f.typ, object[alias], budget, depth)
		}
	}
}

// mayHold reports whether value is of a JSON type that suits the Avro type. The library checks the rest.
func mayHold(typ, value any) bool {
	switch typ := typ.(type) {
	case []any:
		return slices.ContainsFunc(typ, func(branch any) bool { return mayHold(branch, value) })
	case map[string]any:
		return mayHold(typ["type"], value)
	}
	switch typ {
	case "null":
		return value == nil
	case "boolean":
		return is[bool](value)
	case "int", "long":
		return is[json.Number](value)
	case "float", "double":
		text, _ := value.(string)
		_, err := strconv.ParseFloat(text, 64)
		return is[json.Number](value) || err == nil
	case "string", "bytes", "enum", "fixed":
		return is[string](value)
	case "array":
		return is[[]any](value)
	case "map", "record":
		return is[map[string]any](value)
	}
	return is[string](value) || is[map[string]any](value)
}

func is[T any](value any) bool {
	_, ok := value.(T)
	return ok
}
