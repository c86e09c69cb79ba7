package jsonschema

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"sync"

	"github.com/dlclark/regexp2/v2"
	"github.com/google/jsonschema-go/jsonschema"

	"gregor/internal/schema/internal/limit"
)

// validator is the library's form of a schema. It is built from the nodes rather than the text, so that it serves the
// drafts that the library lacks, and does exactly the work that rehearsal has counted. Each node is one entry of $defs.
type validator struct {
	resolved *jsonschema.Resolved
	nodes    []*node
	numbers  map[*node]int
	patterns patterns

	// The library divides floats, and finds that 19.99 is no multiple of 0.01. So each multipleOf becomes a list of
	// forbidden numbers, which is filled from the record under mu.
	mu      sync.Mutex
	offStep map[*node]*jsonschema.Schema

	backtracking map[string]*regexp2.Regexp // the patterns that Go cannot compile
	fillers      []func(*matchResults)      // pass their results to the library, under mu
}

const defsPath = "/$defs/"

func newValidator(root *node) (*validator, error) {
	v := &validator{numbers: map[*node]int{}, patterns: patterns{}, offStep: map[*node]*jsonschema.Schema{}}
	top := v.ref(root)
	top.Defs = map[string]*jsonschema.Schema{}
	var budget limit.Budget
	for i := 0; i < len(v.nodes); i++ {
		n := v.nodes[i]
		if err := v.compilePatterns(n, &budget); err != nil {
			return nil, err
		}
		top.Defs[strconv.Itoa(i)] = v.translate(n)
	}
	var err error
	v.resolved, err = top.Resolve(nil)
	return v, err
}

func (v *validator) compilePatterns(n *node, budget *limit.Budget) error {
	if n.rules == nil {
		return nil
	}
	for _, pattern := range append(sortedKeys(n.patterns), n.pattern) {
		compiled := v.patterns.compile(pattern, budget)
		if !budget.Spend(4*compiled.size + len(pattern)) { // the library compiles every occurrence
			return budget.Err("compiling the patterns")
		}
		if compiled.expression != nil || v.backtracking[pattern] != nil {
			continue
		}
		expression, err := compileBacktracking(pattern)
		if err != nil {
			return fmt.Errorf("%s: cannot check the pattern %.200q: %w", n.at, pattern, err)
		}
		put(&v.backtracking, pattern, expression)
	}
	return nil
}

func (v *validator) ref(n *node) *jsonschema.Schema {
	if n == nil {
		return nil
	}
	if n.isFalse() {
		return &jsonschema.Schema{Not: &jsonschema.Schema{}} // the library has better messages for this form
	}
	if _, ok := v.numbers[n]; !ok {
		v.numbers[n] = len(v.nodes)
		v.nodes = append(v.nodes, n)
	}
	return &jsonschema.Schema{Ref: "#" + defsPath + strconv.Itoa(v.numbers[n])}
}

func (v *validator) member(n *node) *jsonschema.Schema {
	if n == nil {
		return &jsonschema.Schema{}
	}
	return v.ref(n)
}

func (v *validator) list(nodes []*node) (schemas []*jsonschema.Schema) {
	for _, n := range nodes {
		schemas = append(schemas, v.member(n))
	}
	return schemas
}

func (v *validator) byName(nodes map[string]*node) (schemas map[string]*jsonschema.Schema) {
	for name, n := range nodes {
		put(&schemas, name, v.member(n))
	}
	return schemas
}

func (v *validator) translate(n *node) *jsonschema.Schema {
	if n.exactlyOne {
		return &jsonschema.Schema{OneOf: v.list(n.alternatives)}
	}
	if n.rules == nil {
		return &jsonschema.Schema{AllOf: v.list(n.all), AnyOf: v.list(n.alternatives)}
	}
	s := &jsonschema.Schema{
		UniqueItems: n.unique, Required: sortedKeys(n.required),
		PrefixItems: v.list(n.prefix), Items: v.ref(n.items), Contains: v.ref(n.contains),
		Properties:           v.byName(n.properties),
		AdditionalProperties: v.ref(n.additional), PropertyNames: v.ref(n.names), DependentSchemas: v.byName(n.dependent),
		Not: v.ref(n.not), If: v.ref(n.condition), Then: v.ref(n.then), Else: v.ref(n.otherwise),
	}
	v.translatePatterns(n, s)
	for i, name := range typeNames() {
		if n.types&(1<<i) != 0 {
			s.Types = append(s.Types, name)
		}
	}
	for _, text := range sortedKeys(n.enum) {
		var value any
		if json.Unmarshal([]byte(text), &value) != nil {
			value = math.Inf(1) // it has a number that no record can have
		}
		s.Enum = append(s.Enum, value)
	}
	if n.multipleOf != nil {
		v.offStep[n] = &jsonschema.Schema{}
		s.AllOf = append(s.AllOf, &jsonschema.Schema{Not: v.offStep[n]})
	}
	for i, field := range []**int{&s.MinContains, &s.MaxContains} {
		if count, err := strconv.Atoi(n.containsRange[i]); err == nil {
			*field = &count
		}
	}
	for _, b := range n.bounds {
		setBound(s, b)
	}
	return s
}

func setBound(s *jsonschema.Schema, b bound) {
	value, _ := b.value.Float64()
	switch {
	case b.keyword == "minimum" && b.exclusive:
		s.ExclusiveMinimum = &value
	case b.keyword == "minimum":
		s.Minimum = &value
	case b.keyword == "maximum" && b.exclusive:
		s.ExclusiveMaximum = &value
	case b.keyword == "maximum":
		s.Maximum = &value
	default:
		counts := map[string]**int{
			"minLength": &s.MinLength, "minItems": &s.MinItems, "minProperties": &s.MinProperties,
			"maxLength": &s.MaxLength, "maxItems": &s.MaxItems, "maxProperties": &s.MaxProperties,
		}
		*counts[b.keyword] = new(int(max(-1, min(value, math.MaxInt32))))
	}
}
