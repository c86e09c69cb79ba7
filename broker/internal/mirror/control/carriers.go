package control

import (
	"cmp"
	"context"
	"slices"

	"gregor/internal/admin/inventory"
)

// carrier is the mirror's code for one kind of state. Both functions report with comparison.lacks, and may be nil.
type carrier struct {
	kind inventory.Kind
	// early says that no topic is created before the kind has been copied.
	early bool
	// copy runs in each round of a link that carries the kind. In the final round, an error makes the promotion wait.
	copy func(*round, context.Context, []topic) error
	// compare changes nothing. It runs before a link is stored and in each round, also if the kind is not carried.
	compare func(*comparison, context.Context) error
}

// carriers returns at most one carrier for each kind, in the order in which they run.
func carriers() []carrier {
	return []carrier{
		// Who may do what.
		{kind: inventory.ACLs, early: true, copy: (*round).copyACLs, compare: (*comparison).compareACLs},
		{kind: inventory.Users, copy: (*round).copyUsers, compare: (*comparison).compareUsers},
		{kind: inventory.Quotas, copy: (*round).copyQuotas, compare: (*comparison).compareQuotas},

		// Topics.
		{kind: inventory.Records, compare: (*comparison).compareTopics},
		{kind: inventory.Schemas, copy: (*round).copySchemaIDs, compare: (*comparison).compareSchemas},
		{kind: inventory.TopicSettings, copy: (*round).copySettings, compare: (*comparison).compareSettings},

		// The progress of their readers.
		{kind: inventory.Offsets, copy: (*round).copyOffsets, compare: (*comparison).compareGroups},
		{kind: inventory.ShareProgress, copy: (*round).copyShares, compare: (*comparison).compareShares},
		{kind: inventory.GroupSettings, copy: (*round).copyGroupSettings, compare: (*comparison).compareGroupSettings},
		{kind: inventory.ReplayProgress, copy: (*round).copyReplays, compare: (*comparison).compareReplays},
		{kind: inventory.Deliveries, copy: (*round).copyDeliveries, compare: (*comparison).compareDeliveries},
	}
}

// flags returns the flags of the inventory that the link was given.
func (s *stored) flags() (flags []string) {
	if s.Groups != "" {
		flags = append(flags, inventory.GroupsFlag)
	}
	if s.ACLs {
		flags = append(flags, inventory.ACLsFlag)
	}
	if s.Credentials {
		flags = append(flags, inventory.CredentialsFlag)
	}
	return flags
}

// carries reports whether the link copies a kind, as far as its source shows it.
func (s *stored) carries(kind inventory.Kind) bool {
	legacy := []inventory.Kind{
		inventory.Records, inventory.Transactions, inventory.TopicSettings, inventory.Offsets, inventory.ACLs,
	}
	if s.Legacy() && !slices.Contains(legacy, kind) {
		return false
	}
	return inventory.Of(kind, inventory.Promote).Carries(s.flags()...)
}

// updateAdvice is for what a legacy link does not copy.
const updateAdvice = "an earlier gregor created the link, so update it"

// carryAll runs the early carriers or the others, and returns the first error. Only the final round stops at it.
func (r *round) carryAll(ctx context.Context, early bool, topics []topic) (first error) {
	r.names = namesOf(topics)
	for _, c := range carriers() {
		if c.early != early || c.kind == r.here.Without {
			continue
		}
		err := r.note(subject(c.kind), r.carry(ctx, c, topics))
		if err != nil && r.final {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

func (r *round) carry(ctx context.Context, c carrier, topics []topic) error {
	r.kind = c.kind
	if c.copy != nil && r.definition.carries(c.kind) {
		if err := c.copy(r, ctx, topics); err != nil {
			r.unfinished = append(r.unfinished, c.kind)
			return err
		}
	}
	if r.definition.Stopped && len(topics) == 0 { // all has moved
		return nil
	}
	return r.compareKind(ctx, c)
}
