package lossview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/lostend"
)

const askLosses = relay.Question[Scope, []string]("losses.explain")

// maxExplained is how many reports an explanation has.
const maxExplained = 3

// Scope selects the reports of some topics.
type Scope struct {
	Topics []string
	// Partition, if set, selects one partition of them.
	Partition *int32
	// Group, if set, selects the partitions that this group reads.
	Group string
}

// Explain returns a sentence for each of the newest losses in a scope. It has none if the metadata cannot be read,
// which health reports.
func Explain(ctx context.Context, c relay.Caller, scope Scope) []string {
	sentences, _ := relay.Ask(ctx, c, c.Cluster().Self, askLosses, scope)
	return sentences
}

func (v *View) answer(ctx context.Context, req api.Request, scope Scope) (sentences []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	reports, _, err := v.reports.Read(ctx)
	reports = slices.DeleteFunc(reports, func(r lostend.Report) bool {
		selected := slices.Contains(scope.Topics, r.Topic) && (scope.Partition == nil || *scope.Partition == r.Partition)
		return !selected || !req.May(api.Describe, api.Topic(r.Topic))
	})
	if len(reports) == 0 {
		return nil, err
	}
	readers, _ := v.config.Positions(ctx, scope.Topics)
	readers = slices.DeleteFunc(readers, func(at lostend.Position) bool {
		return (scope.Group != "" && at.Group != scope.Group) || !req.May(api.Describe, api.Group(at.Group))
	})
	if scope.Group != "" {
		reports = slices.DeleteFunc(reports, func(r lostend.Report) bool {
			return len(groupsOf([]lostend.Report{r}, readers)) == 0
		})
	}
	slices.Reverse(reports)
	for _, r := range reports[:min(len(reports), maxExplained)] {
		text := describe(r)
		text = strings.ToUpper(text[:1]) + text[1:] + "."
		if groups := groupsOf([]lostend.Report{r}, readers); scope.Group == "" && len(groups) > 0 {
			text += fmt.Sprintf(" It concerns %s.", nameGroups(groups))
		}
		sentences = append(sentences, text)
	}
	if more := len(reports) - maxExplained; more > 0 {
		sentences = append(sentences, fmt.Sprintf("This leaves out %s.", prose.Count(more, "more such report")))
	}
	return sentences, nil
}
