package avro

import (
	"slices"

	"gregor/internal/schema/internal/jsondoc"
)

// The library refuses an alias of a field that is also a name or an alias of another field. Java accepts both.

// hiddenClash is a property of a field. It holds an alias of that field which is the name of another.
const hiddenClash = "hidden clash"

// hideSharedAliases leaves an alias of several fields to the last of them, as Java's reader does.
func hideSharedAliases(fields []any) {
	if !slices.ContainsFunc(fields, hasAliases) {
		return
	}
	names, taken := map[string]bool{}, map[string]bool{}
	for _, field := range fields {
		field, _ := field.(map[string]any)
		names[jsondoc.Print(field["name"])] = true
	}
	for _, field := range slices.Backward(fields) {
		field, _ := field.(map[string]any)
		aliases, _ := field["aliases"].([]any)
		own := []any{}
		for _, alias := range aliases {
			switch name := jsondoc.Print(alias); {
			case names[name]:
				field[hiddenClash] = name
			case !taken[name]:
				taken[name] = true
				own = append(own, alias)
			}
		}
		if len(own) < len(aliases) {
			hide(field, "aliases", "hidden aliases")
			field["aliases"] = own
		}
	}
}

func hasAliases(field any) bool {
	attributes, _ := field.(map[string]any)
	return attributes["aliases"] != nil
}
