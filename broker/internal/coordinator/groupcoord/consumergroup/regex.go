package consumergroup

import (
	"errors"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/kafkaerr"
)

const (
	// MaxRegexes is the most different regular expressions that the members of a group can subscribe to.
	MaxRegexes = 256
	// MaxRegexLength limits the bytes of a regular expression, and its terms once repetitions are written out.
	MaxRegexLength = 16 << 10
	// maxWideCharacters limits the characters of a regular expression that are not ASCII, and so are in no topic name.
	// Each can end a range, and the parser needs milliseconds to ignore the case in such a range.
	maxWideCharacters = 8
)

// resolveInterval is the shortest time between two resolutions of a group's regular expressions, as in Kafka.
const resolveInterval = 10 * time.Second

// resolution says when the regular expressions need to be resolved again.
type resolution struct {
	askedAt   time.Duration
	notBefore time.Duration
	pending   bool // no result has come since askedAt
	stale     bool // topics have changed since askedAt
}

// checkRegexCount rejects a regular expression that would be one too many for the group. m may be nil.
func (g *Group) checkRegexCount(m *member, requested *string) error {
	expr := text(requested)
	if expr == "" || g.regexes[expr] > 0 {
		return nil
	}
	if replaces := m != nil && g.regexes[m.regex()] == 1; len(g.regexes) >= MaxRegexes && !replaces {
		return kafkaerr.New(kerr.InvalidRegularExpression, "The consumer group already has %d different regular "+
			"expressions. Use one of them, or subscribe to topic names.", MaxRegexes)
	}
	return nil
}

// checkSyntax checks an expression without compiling it, which could take long.
func checkSyntax(expr string) error {
	if expr == "" {
		return nil
	}
	if len(expr) > MaxRegexLength {
		return kafkaerr.New(kerr.InvalidRegularExpression,
			"SubscribedTopicRegex has %d bytes. Use at most %d.", len(expr), MaxRegexLength)
	}
	if wide := countWideCharacters(expr); wide > maxWideCharacters {
		return kafkaerr.New(kerr.InvalidRegularExpression, "SubscribedTopicRegex has %d characters that are not ASCII "+
			"or are written as \\x{...}. Use at most %d; topic names are ASCII.", wide, maxWideCharacters)
	}
	parsed, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		cause := err.Error()
		if e, ok := errors.AsType[*syntax.Error](err); ok {
			cause = e.Code.String()
		}
		return kafkaerr.New(kerr.InvalidRegularExpression,
			"SubscribedTopicRegex `%s` is not a valid regular expression: %s.", expr, cause)
	}
	if terms := countTerms(parsed); terms > MaxRegexLength {
		return kafkaerr.New(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` expands to %d terms. "+
			"Use at most %d, with smaller repetition counts.", expr, terms, MaxRegexLength)
	}
	return nil
}

func countWideCharacters(expr string) int {
	n := strings.Count(expr, `\x{`)
	for _, r := range expr {
		if r > unicode.MaxASCII {
			n++
		}
	}
	return n
}

// countTerms estimates the size of a compiled expression. The parser limits nested repetitions to 1,000 in all.
func countTerms(re *syntax.Regexp) int {
	terms := 0
	for _, sub := range re.Sub {
		terms += countTerms(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpRepeat:
		return terms * max(re.Min, re.Max, 1)
	}
	return max(terms, 1)
}

// MatchTopics returns the names that a regular expression matches as a whole. An expression that is not valid matches
// nothing. It can take long, so call it without a lock.
func MatchTopics(expr string, names []string) (matches []string) {
	re, err := regexp.Compile(expr)
	if err != nil {
		return nil
	}
	// Anchors around the text would change the meaning of some expressions, such as one that ends in \Q.
	re.Longest()
	for _, name := range names {
		if span := re.FindStringIndex(name); span != nil && span[1]-span[0] == len(name) {
			matches = append(matches, name)
		}
	}
	return matches
}

// HasUnresolvedRegex reports whether a member subscribes to a regular expression whose topics are not known yet.
func (g *Group) HasUnresolvedRegex() bool { return len(g.matches) < len(g.regexes) }

// DueRegexes returns the regular expressions that should be resolved now, if any. The caller matches them against the
// topics that the sender of the last heartbeat may describe, and passes the result to RegexesResolved.
func (g *Group) DueRegexes(at group.Instant) []string {
	r := &g.resolution
	if len(g.regexes) == 0 || at.Timer < r.notBefore && (r.pending || len(g.matches) > 0) {
		return nil
	}
	if len(g.matches) == len(g.regexes) && !r.stale && at.Timer-r.askedAt < g.env.Settings().RegexRefresh {
		return nil
	}
	*r = resolution{askedAt: at.Timer, notBefore: at.Timer + resolveInterval, pending: true}
	return slices.Sorted(maps.Keys(g.regexes))
}

// RegexesResolved takes the topics of the expressions that DueRegexes returned. Nothing of matches is kept.
func (g *Group) RegexesResolved(at group.Instant, matches map[string][]string) group.Effects {
	s := step{Instant: at}
	g.resolution.pending = false
	var causes []grouphistory.Event
	size := 0
	for _, expr := range slices.Sorted(maps.Keys(matches)) {
		if size > maxValueBytes {
			g.resolution.stale = true // the next resolution goes on from here
			break
		}
		topics := topicSet(matches[expr])
		old, resolved := g.matches[expr]
		same := slices.Equal(old, topics)
		if g.regexes[expr] == 0 || resolved && same {
			continue
		}
		if !same || g.hasTargetsFor(expr) {
			causes = []grouphistory.Event{{Kind: grouphistory.NewMatches}}
		}
		g.indexTopics(topics, 1)
		g.indexTopics(old, -1)
		g.matches[expr] = topics
		// Version is an offset in Kafka's metadata log. With 0, Kafka resolves the expression again.
		g.write(&s, grouprecord.ConsumerRegexType, expr, grouprecord.Regex{Topics: topics, Timestamp: at.Wall})
		size += len(s.records[len(s.records)-1].Value)
	}
	if len(s.records) > 0 {
		g.updateEpoch(&s, causes...)
	}
	return g.effects(&s)
}

// hasTargetsFor reports whether a subscriber of a new expression still has a target from its previous subscription.
// Even if the expression matches nothing, those partitions must go to other members.
func (g *Group) hasTargetsFor(expr string) bool {
	for _, m := range g.members.ByID {
		if m.regex() == expr && !g.subscribedPart(m, m.target).Equal(m.target) {
			return true
		}
	}
	return false
}

// dropUnusedRegex forgets the topics of an expression if no member subscribes to it.
func (g *Group) dropUnusedRegex(s *step, expr string) {
	if topics, resolved := g.matches[expr]; resolved && g.regexes[expr] == 0 {
		g.indexTopics(topics, -1)
		delete(g.matches, expr)
		g.writeTombstone(s, grouprecord.ConsumerRegexType, expr)
	}
}
