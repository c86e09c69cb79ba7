package brokerview

import (
	"fmt"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// maxUnsyncedNames is how many topics the note about them names.
const maxUnsyncedNames = 10

// unsyncedTopics counts the topics that acknowledge records before their sync, and names the first few.
type unsyncedTopics struct {
	count int
	names []string
}

func (u *unsyncedTopics) add(name string, hidden bool) {
	u.count++
	if !hidden && len(u.names) < maxUnsyncedNames {
		u.names = append(u.names, name)
	}
}

func (u unsyncedTopics) problems() []problem.Problem {
	if u.count == 0 {
		return nil
	}
	p := problem.Problem{
		Kind: problem.UnsyncedTopics,
		Cause: "a power cut can lose acknowledged records of " + prose.Count(u.count, "topic") +
			" with flush.messages above 1",
		Detail: strings.Join(u.names, ", "),
	}.WithFix("unless that is intended, run %s", advice.Command("topic alter", "TOPIC", "-c", "flush.messages=1"))
	if more := u.count - len(u.names); more > 0 && len(u.names) > 0 {
		p.Detail += fmt.Sprintf(" and %d more", more)
	}
	return []problem.Problem{p}
}
