package jsonschema

import (
	"regexp"
	"regexp/syntax"
	"strings"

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
	if tree, err := syntax.Parse(goSyntax(pattern), syntax.Perl); err == nil {
		if compiled.size = programSize(tree); budget.Spend(4 * compiled.size) {
			compiled.expression, _ = regexp.Compile(goSyntax(pattern))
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

// goSyntax rewrites JavaScript's escape \uXXXX.
func goSyntax(pattern string) string {
	var result strings.Builder
	for i := 0; i < len(pattern); i++ {
		switch rest := pattern[i:]; {
		case strings.HasPrefix(rest, `\u`) && len(rest) >= 6:
			result.WriteString(`\x{` + rest[2:6] + `}`)
			i += 5
		case strings.HasPrefix(rest, `\\`):
			result.WriteString(`\\`)
			i++
		default:
			result.WriteByte(rest[0])
		}
	}
	return result.String()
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
