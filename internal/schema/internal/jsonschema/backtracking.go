package jsonschema

import (
	"fmt"
	"maps"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/google/jsonschema-go/jsonschema"

	"gregor/internal/schema/internal/limit"
)

// The validating library knows only Go's patterns, which lack lookahead and backreferences. The rehearsal matches such
// patterns by backtracking, and the library is given the results as lists of strings and of properties.

const (
	// matchTime limits one match. No match begins once those of a record have taken as long together.
	matchTime = time.Second
	// maxBacktrackingPattern limits compiling, which has no timeout.
	maxBacktrackingPattern = 4096

	matchesNothing = `\b\B`
)

// patternUse is an entry of patternProperties.
type patternUse struct {
	node    *node
	pattern string
}

// matchResults is what backtracking has found in one record.
type matchResults struct {
	refused map[*node][]any
	names   map[patternUse]map[string]bool
	count   int // of the values that the library looks for in refused
	spent   time.Duration
	err     error
}

func compileBacktracking(pattern string) (*regexp2.Regexp, error) {
	if err := limit.Check(len(pattern), maxBacktrackingPattern, "bytes"); err != nil {
		return nil, err
	}
	expression, err := regexp2.Compile(pattern, regexp2.RE2) // so that \d and $ mean the same as in other patterns
	if err == nil {
		expression.MatchTimeout = matchTime
	}
	return expression, err
}

func (m *matchResults) match(expression *regexp2.Regexp, text string) bool {
	if m.err != nil {
		return false
	}
	began := time.Now()
	matches, err := expression.MatchString(text)
	m.spent += time.Since(began)
	if err != nil || m.spent > matchTime {
		m.err = fmt.Errorf("%w: the pattern %.200q takes more than %v or too much memory for %.40q; simplify the pattern",
			limit.ErrTooComplex, expression, matchTime, text)
	}
	return matches
}

// checkText notes a string that violates the pattern of n. The text of any other value is nil.
func (m *matchResults) checkText(n *node, expression *regexp2.Regexp, text *string) {
	m.count++
	if text != nil && !m.match(expression, *text) {
		if m.refused == nil {
			m.refused = map[*node][]any{}
		}
		m.refused[n] = append(m.refused[n], *text)
	}
}

func (m *matchResults) matchName(use patternUse, expression *regexp2.Regexp, name string) bool {
	if !m.match(expression, name) {
		return false
	}
	if m.names == nil {
		m.names = map[patternUse]map[string]bool{}
	}
	names := m.names[use]
	put(&names, name, true)
	m.names[use] = names
	return true
}

func (v *validator) translatePatterns(n *node, s *jsonschema.Schema) {
	if v.backtracking[n.pattern] == nil {
		s.Pattern = goSyntax(n.pattern)
	} else {
		refused := &jsonschema.Schema{}
		s.AllOf = append(s.AllOf, &jsonschema.Schema{If: refused, Then: &jsonschema.Schema{Pattern: matchesNothing}})
		v.fillers = append(v.fillers, func(m *matchResults) { refused.Enum = append([]any{}, m.refused[n]...) })
	}
	holders := map[string]*jsonschema.Schema{}
	for pattern, schema := range n.patterns {
		if v.backtracking[pattern] == nil {
			put(&s.PatternProperties, goSyntax(pattern), v.member(schema))
			continue
		}
		holders[pattern] = &jsonschema.Schema{Defs: map[string]*jsonschema.Schema{"member": v.member(schema)}}
		s.AllOf = append(s.AllOf, holders[pattern])
	}
	if len(holders) == 0 {
		return
	}
	declared, anything := s.Properties, &jsonschema.Schema{}
	put(&s.Defs, "anything", anything) // the library uses only schemas that it has resolved
	v.fillers = append(v.fillers, func(m *matchResults) {
		s.Properties = map[string]*jsonschema.Schema{}
		for pattern, holder := range holders {
			clear(holder.Properties)
			for name := range m.names[patternUse{n, pattern}] {
				put(&holder.Properties, name, holder.Defs["member"])
				s.Properties[name] = anything // it is not an additional property
			}
		}
		maps.Copy(s.Properties, declared)
	})
}
