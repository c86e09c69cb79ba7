package problem

import (
	"cmp"
	"fmt"
	"strings"
)

// maxNamed is how many partitions a problem names.
const maxNamed = 3

// Partitions counts partitions, and names the first few. Brokers send it to each other.
type Partitions struct {
	Count int
	Named []string
	Topic string // of the first that is named
}

// Add counts a partition, and reports whether it has named it.
func (s *Partitions) Add(topic string, index int32, hidden bool) bool {
	s.Count++
	if hidden || len(s.Named) == maxNamed {
		return false
	}
	s.Named = append(s.Named, fmt.Sprintf("%s-%d", topic, index))
	s.Topic = cmp.Or(s.Topic, topic)
	return true
}

// Merge adds the partitions of another set.
func (s *Partitions) Merge(o Partitions) {
	s.Count += o.Count
	s.Named = append(s.Named, o.Named[:min(len(o.Named), maxNamed-len(s.Named))]...)
	s.Topic = cmp.Or(s.Topic, o.Topic)
}

// examples returns the names as the end of a clause.
func (s Partitions) examples() string {
	switch more := s.Count - len(s.Named); {
	case len(s.Named) == 0:
		return ""
	case more > 0:
		return fmt.Sprintf(": %s and %d more", strings.Join(s.Named, ", "), more)
	}
	return ": " + strings.Join(s.Named, ", ")
}

// Problems returns one problem about the partitions, or none if there are none. The %s in cause stands for their number.
func (s Partitions) Problems(kind Kind, cause, fix string, fixArgs ...any) []Problem {
	if s.Count == 0 {
		return nil
	}
	p := Problem{Kind: kind, Cause: fmt.Sprintf(cause, count(s.Count, "partition")) + s.examples()}
	if s.Topic != "" {
		p.Subject = Topic(s.Topic)
	}
	return []Problem{p.WithFix(fix, fixArgs...)}
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
