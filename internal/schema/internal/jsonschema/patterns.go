package jsonschema

import (
	"regexp"
	"regexp/syntax"

	"gregor/internal/schema/internal/limit"
)

// patterns holds the regular expressions that one operation has compiled.
type patterns map[string]compiledPattern

type compiledPattern struct {
	expression *regexp.Regexp // nil if Go lacks a feature, such as lookahead
	size       int
}

func (ps patterns) compile(pattern string, budget *limit.Budget) compiledPattern {
	compiled, ok := ps[pattern]
	if ok || !budget.Spend(20*len(pattern)) {
		return compiled
	}
	if tree, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		if compiled.size = programSize(tree); budget.Spend(4 * compiled.size) {
			compiled.expression, _ = regexp.Compile(pattern)
		}
	}
	ps[pattern] = compiled
	return compiled
}

func (ps patterns) match(pattern, text string, budget *limit.Budget) (matches, known bool) {
	compiled := ps.compile(pattern, budget)
	if compiled.expression == nil || !budget.Spend(1+compiled.size*len(text)/64) {
		return false, false
	}
	return compiled.expression.MatchString(text), true
}

// programSize estimates the instructions of an expression, in which every counted repetition is written out.
func programSize(tree *syntax.Regexp) int {
	size := 1
	if tree.Op == syntax.OpLiteral {
		size = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		size += programSize(sub)
	}
	return size * max(1, tree.Min, tree.Max)
}
