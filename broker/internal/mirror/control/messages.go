package control

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem/advice"
)

// maxListed is how many names or warnings of one kind a message has.
const maxListed = 10

func firstFew(items []string) []string {
	if len(items) <= maxListed {
		return items
	}
	return append(items[:maxListed:maxListed], fmt.Sprintf("and %d more", len(items)-maxListed))
}

// listed returns some of the names for a sentence.
func listed(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names[:min(len(names), maxListed)] {
		quoted[i] = prose.Quote(name)
	}
	return strings.Join(firstFew(quoted), ", ")
}

// refuse returns the error for a request that will fail again unless something changes. The codes of the source are not
// passed on, because a command would take them for this cluster's.
func refuse(format string, args ...any) error {
	return relay.Refuse(kerr.InvalidRequest, advice.Textf(format, args...))
}
