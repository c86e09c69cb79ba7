package jsonschema

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// node is a schema in a form that is the same for all drafts. It has exactly one of all, alternatives and rules, so a
// schema with several kinds of keywords is a node that needs all of several parts. A nil node accepts everything.
type node struct {
	at           string  // the place in its document, for messages
	all          []*node // allOf and $ref
	alternatives []*node // anyOf or oneOf
	exactlyOne   bool    // the alternatives are a oneOf
	hasDefault   bool
	*rules
}

// rules are the keywords of a schema that do not combine other schemas.
type rules struct {
	types      typeSet
	enum       map[string]typeSet // by JSON text; nil allows all values
	bounds     []bound
	multipleOf *big.Rat
	pattern    string

	prefix []*node
	items  *node
	unique bool

	properties, patterns map[string]*node
	additional, names    *node
	required             map[string]bool
	dependent            map[string]*node

	not, contains              *node
	condition, then, otherwise *node
	containsRange              [2]string // minContains and maxContains, if they are given
}

// bound is a minimum or a maximum of a number, a length or a count.
type bound struct {
	keyword   string // exclusive bounds count as minimum and maximum
	types     typeSet
	value     *big.Rat
	rounded   float64
	text      string
	exclusive bool
}

// implies reports whether every value within b is within other.
func (b bound) implies(other bound) bool {
	if b.keyword != other.keyword {
		return false
	}
	order := b.value.Cmp(other.value)
	if strings.HasPrefix(b.keyword, "max") {
		order = -order
	}
	return order > 0 || order == 0 && (b.exclusive || !other.exclusive)
}

// inPlace returns the schemas that n applies to the value itself rather than to its members. Some may be nil.
func (n *node) inPlace() []*node {
	if n.rules == nil {
		return slices.Concat(n.all, n.alternatives)
	}
	return slices.AppendSeq([]*node{n.not, n.condition, n.then, n.otherwise}, maps.Values(n.dependent))
}

func (r *rules) item(i int) *node {
	if i < len(r.prefix) {
		return r.prefix[i]
	}
	return r.items
}

func (n *node) isFalse() bool { return n != nil && n.rules != nil && n.types == 0 }

type typeSet uint8

const (
	nulls typeSet = 1 << iota
	booleans
	integers
	fractions
	texts
	arrays
	objects

	numbers  = integers | fractions
	allTypes = objects<<1 - 1
)

// typeNames lists the names in the order of the bits.
func typeNames() []string {
	return []string{"null", "boolean", "integer", "number", "string", "array", "object"}
}

func (t typeSet) String() string {
	var names []string
	for i, name := range typeNames() {
		if t&(1<<i) != 0 && (name != "integer" || t&fractions == 0) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

func typeOf(value any) typeSet {
	switch value := value.(type) {
	case bool:
		return booleans
	case json.Number:
		if number := rational(value); number == nil {
			return numbers
		} else if number.IsInt() {
			return integers
		}
		return fractions
	case string:
		return texts
	case []any:
		return arrays
	case map[string]any:
		return objects
	}
	return nulls
}

// rational returns a JSON number exactly, or nil for other values and for numbers that would take much memory.
func rational(value any) *big.Rat {
	number, _ := value.(json.Number)
	approximate, err := number.Float64()
	if err != nil || len(number) > 400 {
		return nil
	}
	if approximate == 0 {
		return new(big.Rat)
	}
	exact, _ := new(big.Rat).SetString(string(number))
	return exact
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
