package jsonschema

import (
	"fmt"
	"time"

	"github.com/dlclark/regexp2/v2"

	"gregor/internal/schema/internal/limit"
)

// Go's patterns lack lookahead and backreferences. A pattern that has those is matched by backtracking.

const (
	// matchTime limits one match. No match begins once those of a record have taken as long together.
	matchTime = time.Second
	// maxBacktrackingPattern limits compiling, which has no timeout.
	maxBacktrackingPattern = 4096
)

// backtracker matches patterns against the texts of one record.
type backtracker struct {
	spent time.Duration
	err   error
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

func (m *backtracker) match(expression *regexp2.Regexp, text string) bool {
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
