package groupexplain

import (
	"context"

	"gregor/broker/internal/relay"
)

// MaxConsumers limits the consumers in an Explanation.
const MaxConsumers = 200

// Query is the parameter of Question.
type Query struct {
	Name string `json:"name"`
}

// Question is Explain for the command line, which may ask any broker.
const Question = relay.Question[Query, Explanation]("explain.group")

// The questions that a coordinator answers about its own groups. A group id need not be UTF-8.
const (
	explainLocal  = relay.Question[[]byte, Explanation]("groups.explain")
	troubledLocal = relay.Question[struct{}, []Trouble]("groups.troubled")
)

const groupKeyType = 0

// Explain asks the coordinator of a group. The error is GROUP_ID_NOT_FOUND if there is no such group.
func Explain(ctx context.Context, caller relay.Caller, id string) (Explanation, error) {
	coordinator, err := relay.Coordinator(ctx, caller, groupKeyType, id)
	if err != nil {
		return Explanation{}, err
	}
	return relay.Ask(ctx, caller, coordinator, explainLocal, []byte(id))
}

// Troubled returns the groups of all brokers that need attention.
func Troubled(ctx context.Context, caller relay.Caller) ([]Trouble, []relay.Silent, error) {
	replies, silent, err := relay.AskAll(ctx, caller, troubledLocal, struct{}{})
	all := []Trouble{}
	for _, r := range replies {
		all = append(all, r.Value...)
	}
	return all, silent, err
}
