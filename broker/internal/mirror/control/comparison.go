package control

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/security/acl"
	"gregor/internal/admin/inventory"
)

// comparison collects what the source has and this side lacks. It is not safe for concurrent use.
type comparison struct {
	here       *Config
	definition *stored
	client     *remote.Client
	listing    map[string]remote.Topic
	names      []string // of the topics that are compared, sorted
	// planning says that the link is not stored yet, so what it is going to copy is no gap.
	planning bool
	final    bool // the last round of a promotion, which must be exact
	// thorough allows what would burden the source in every round. Otherwise those gaps are taken from previous.
	thorough bool
	previous []inventory.Gap

	needed          map[string][]string // the topics that are copied because these others depend on them
	dependenciesErr error

	sourceACLs   []acl.Rule   // once they have been read
	sourceQuotas sourceQuotas // likewise

	kind       inventory.Kind // whose carrier is running
	gaps       []inventory.Gap
	unfinished []inventory.Kind // of which there may be more gaps
}

// lacks adds a gap of the kind whose carrier is running.
func (c *comparison) lacks(gap inventory.Gap) {
	gap.Kind = c.kind
	c.gaps = append(c.gaps, gap)
}

// notice adds gaps that are only named.
func (c *comparison) notice(sentences ...string) {
	for _, sentence := range sentences {
		c.lacks(inventory.Gap{Level: inventory.Notice, What: sentence})
	}
}

// noticeEach adds one sentence about all the names.
func (c *comparison) noticeEach(names []string, what, fix string) {
	for _, name := range distinct(names) {
		c.lacks(inventory.Gap{Level: inventory.Notice, Name: name, What: what, Fix: fix})
	}
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// repeatPrevious stands in for the comparison of a kind in a round that is not thorough.
func (c *comparison) repeatPrevious() {
	for _, g := range c.previous {
		if g.Kind == c.kind {
			c.lacks(g)
		}
	}
}

// leftOut names state that the source has, of a kind that the link does not carry. The inventory has the advice.
func (c *comparison) leftOut(names ...string) {
	gap := inventory.Gap{Level: inventory.Notice, What: "this cluster lacks " + c.kind.Noun() + " of the source"}
	if cell := inventory.Of(c.kind, inventory.Promote); cell.Carries(c.definition.flags()...) {
		gap.Fix, gap.Update = updateAdvice, inventory.UpdateAsItIs
	} else {
		gap.Fix = cell.Sentence
		switch cell.Flag {
		case inventory.ACLsFlag:
			gap.Update = inventory.UpdateACLs
		case inventory.CredentialsFlag:
			gap.Update = inventory.UpdateCredentials
		}
	}
	for _, name := range names {
		gap.Name = name
		c.lacks(gap)
	}
}

// unknownIfRefused turns a right or a request that the source lacks into a gap, and returns any other error.
func (c *comparison) unknownIfRefused(err error) error {
	if !errors.As(err, new(remote.Denial)) && !errors.Is(err, peers.ErrUnsupported) {
		return err
	}
	c.unknown(err)
	return nil
}

func (c *comparison) unknown(cause error) {
	c.lacks(inventory.Gap{
		Level: inventory.Unknown, What: fmt.Sprintf("the source's %s cannot be compared: %v", c.kind.Noun(), cause),
	})
}

// compareKind returns an error only for a kind that the link carries.
func (c *comparison) compareKind(ctx context.Context, of carrier) error {
	if of.compare == nil {
		return nil
	}
	c.kind = of.kind
	err := c.unknownIfRefused(of.compare(c, ctx))
	if err == nil {
		return nil
	}
	c.unfinished = append(c.unfinished, of.kind)
	if c.planning || !c.definition.carries(of.kind) {
		c.unknown(err)
		return nil
	}
	return err
}

func atLevel(gaps []inventory.Gap, levels ...inventory.Level) []inventory.Gap {
	return slices.DeleteFunc(slices.Clone(gaps), func(g inventory.Gap) bool { return !slices.Contains(levels, g.Level) })
}
