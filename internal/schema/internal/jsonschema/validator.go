package jsonschema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/dlclark/regexp2/v2"

	"gregor/internal/schema/internal/limit"
)

// validator is what all validations with one schema share. It does not change once it is built.
type validator struct {
	patterns     patterns
	backtracking map[string]*regexp2.Regexp // the patterns that Go cannot compile
	enums        map[*node]map[any]bool     // by identity
}

func newValidator(root *node) (*validator, error) {
	v := &validator{patterns: patterns{}, enums: map[*node]map[any]bool{}}
	var budget limit.Budget
	seen := map[*node]bool{nil: true}
	for queue := []*node{root}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		seen[n] = true
		queue = append(queue, n.inPlace()...)
		if n.rules == nil {
			continue
		}
		queue = append(append(queue, n.prefix...), n.items, n.contains, n.additional, n.names)
		queue = slices.AppendSeq(slices.AppendSeq(queue, maps.Values(n.properties)), maps.Values(n.patterns))
		if err := v.compilePatterns(n, &budget); err != nil {
			return nil, err
		}
		v.addEnum(n)
	}
	return v, nil
}

func (v *validator) compilePatterns(n *node, budget *limit.Budget) error {
	for _, pattern := range append(sortedKeys(n.patterns), n.pattern) {
		compiled := v.patterns.compile(pattern, budget)
		if err := budget.Err("compiling the patterns"); err != nil {
			return err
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

func (v *validator) addEnum(n *node) {
	if n.enum == nil {
		return
	}
	v.enums[n] = make(map[any]bool, len(n.enum))
	for text := range n.enum {
		var value any
		if json.Unmarshal([]byte(text), &value) == nil { // otherwise it has a number that no record can have
			v.enums[n][identity(value, new(limit.Budget))] = true
		}
	}
}

// compound is the identity of an array or an object.
type compound string

// identity returns a key of a map that is equal for equal values.
func identity(value any, budget *limit.Budget) any {
	switch value := value.(type) {
	case []any, map[string]any:
		text, _ := json.Marshal(value) // it sorts the keys
		budget.Spend(len(text) / 4)
		return compound(text)
	case string:
		budget.Spend(len(value) / 128)
	}
	return value
}
