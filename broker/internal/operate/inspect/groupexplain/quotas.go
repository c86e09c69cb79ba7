package groupexplain

import (
	"context"
	"slices"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/clientview"
	"gregor/broker/internal/operate/inspect/groupview"
)

// throttling is what the brokers say about the quotas that hold back the members of a group.
type throttling struct{ found, unknown []string }

// asker returns a function that fills in t, and no longer needs the group.
func (t *throttling) asker(ctx context.Context, broker, user relay.Caller, g groupview.Group) func() error {
	var readers []clientview.Reader
	for _, m := range g.Members {
		reader := clientview.Reader{Principal: m.Principal, ClientID: m.ClientID, Host: m.Host}
		for _, assigned := range m.Assignment {
			reader.Topics = append(reader.Topics, assigned.Topic)
		}
		readers = append(readers, reader)
	}
	return func() error {
		t.found, t.unknown = clientview.Throttled(ctx, broker, user, readers)
		return nil
	}
}

// addTo puts the sentences first, as the cause of what follows. A broker that cannot tell matters only if there is lag.
func (t *throttling) addTo(e *Explanation) {
	e.Notes, e.Summary = slices.Insert(e.Notes, 0, t.found...), slices.Insert(e.Summary, 0, t.found...)
	if slices.ContainsFunc(e.Consumers, func(c Consumer) bool { return c.Lag != nil && *c.Lag > 0 }) {
		e.Notes, e.Summary = append(e.Notes, t.unknown...), append(e.Summary, t.unknown...)
	}
}
