package control

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/security/acl"
	"gregor/internal/protocol/mirrorapi"
)

// splitTopics returns the link's topics that belong to this side, and the others apart from the sorted moving ones.
func (w *worker) splitTopics(moving []string) (moved, staying []string) {
	for _, t := range w.topics() {
		_, moves := slices.BinarySearch(moving, t.name)
		if t.State == mirrorapi.Stopping || t.State == mirrorapi.Promoted {
			moved = append(moved, t.name)
		} else if !moves {
			staying = append(staying, t.name)
		}
	}
	return moved, staying
}

// completedMove describes what has been promoted so far.
func (w *worker) completedMove() rules.Move {
	moved, staying := w.splitTopics(nil)
	if len(moved) == 0 {
		return rules.Move{}
	}
	policy, local := w.localACLs()
	return rules.NewMove(moved, staying, policy, local)
}

// closure is what a link has lately taken from the applications of some topics, because its source did.
type closure struct {
	move          rules.Move
	writes, reads []acl.Rule // reads has all that are not rules.OnlyForProducers
	users         []string   // that were deleted
	incomplete    bool
}

func (c *Config) closureOf(ctx context.Context, linkName string, moving, staying []string) (closed closure, _ error) {
	remembered, err := readOptional[link.Restrictions](ctx, c, link.RestrictionsPath(linkName))
	if err != nil {
		return closed, err
	}
	users, err := readOptional[link.Users](ctx, c, link.UsersPath(linkName))
	if err != nil {
		return closed, err
	}
	policy, local := c.localACLs()
	restrictions := rules.InForce(remembered.value, local)
	closed.move = rules.NewMove(moving, staying, policy, slices.Concat(local, restrictions))
	closed.incomplete = remembered.value.OverflowAt != 0 || users.value.OverflowAt != 0
	for _, r := range restrictions {
		switch {
		case policy == nil, !closed.move.Concerns(r):
		case rules.OnlyForProducers(r):
			closed.writes = append(closed.writes, r)
		default:
			closed.reads = append(closed.reads, r)
		}
	}
	existing := c.localUsers()
	for _, name := range slices.Sorted(maps.Keys(users.value.Deleted)) {
		if existing[name] == "" && closed.move.Uses(principalOf(name)) {
			closed.users = append(closed.users, name)
		}
	}
	return closed, nil
}

// unplanned returns the closure as a failover sees it. That may follow an attack, so it takes only a DENY for everyone
// as closing the source.
func (c closure) unplanned() closure {
	specific := func(r acl.Rule) bool { return r.Permission != acl.Deny || r.Principal != acl.Everyone }
	general := slices.DeleteFunc(slices.Clone(c.writes), specific)
	c.reads = slices.Concat(c.reads, rules.Without(c.writes, general))
	c.writes = general
	return c
}

func restrictionTexts(restrictions []acl.Rule, users []string) (texts []string) {
	for _, name := range users {
		texts = append(texts, "deleted user "+name)
	}
	for _, r := range restrictions {
		if r.Permission == acl.Deny {
			texts = append(texts, "added "+r.String())
		} else {
			texts = append(texts, "removed "+r.String())
		}
	}
	return texts
}

const (
	lockedOut    = "recent changes at the source, which may protect data or may only close it, lock clients out here too"
	lockedOutFix = "give promote or failover --reopen to undo them, or --reopen=false to keep them"
)

// compareRestrictions names what could stop an application after its move.
func (c *comparison) compareRestrictions(ctx context.Context) error {
	closed, err := c.here.closureOf(ctx, c.definition.Name, c.names, nil)
	if err != nil {
		return err
	}
	if closed.incomplete {
		c.notice("the source has lately taken more rights or users away than the link can remember; if that closed it, " +
			"give them back there before the promotion")
	}
	if !c.final { // the stop says what it does about them
		general := closed.unplanned().writes
		c.noticeEach(restrictionTexts(rules.Without(closed.writes, general), nil), "promote undoes these changes, which lock "+
			"producers out, and failover keeps them", "to decide otherwise, add --reopen=false or --reopen")
		c.noticeEach(restrictionTexts(general, nil), "promote and failover undo these changes, which close the "+
			"source to producers", "to keep them, add --reopen=false")
		c.noticeEach(restrictionTexts(closed.reads, closed.users), lockedOut, lockedOutFix)
	}
	_, local := c.here.localACLs()
	lasting := slices.DeleteFunc(rules.Without(local, slices.Concat(closed.writes, closed.reads)), func(r acl.Rule) bool {
		onWrites := r.Operation == kmsg.ACLOperationWrite || r.Operation == kmsg.ACLOperationAll
		return r.Permission != acl.Deny || !onWrites || !rules.CopiesACL(r) ||
			!closed.move.Concerns(r) || !closed.move.Uses(r.Principal)
	})
	c.noticeEach(ruleTexts(lasting), "these DENY rules stay in force after the move",
		"if one has only closed a cluster, remove it here afterwards")
	return nil
}

// reopen undoes the closure of topics that are about to stop; see mirrorapi.StopRequest.Reopen for the choice. If the
// stop then fails, the next round follows the source again. The caller holds changing.
func (w *worker) reopen(ctx context.Context, topics []topic, choice *bool, planned bool) (warnings []string, _ error) {
	if choice != nil && !*choice {
		return nil, nil
	}
	if choice == nil { // an earlier stop has decided for the others
		topics = inState(topics, mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed)
	}
	moving := namesOf(topics)
	_, staying := w.splitTopics(moving)
	closed, err := w.closureOf(ctx, w.name, moving, staying)
	if err != nil {
		return nil, err
	}
	if !planned {
		closed = closed.unplanned()
	}
	if undecided := restrictionTexts(closed.reads, closed.users); choice == nil && len(undecided) > 0 {
		if planned {
			return nil, refuse("%s: %s; %s", lockedOut, listed(undecided), lockedOutFix)
		}
		warnings = append(warnings, fmt.Sprintf("%s: %s; to undo them, run the command again with --reopen",
			lockedOut, listed(undecided)))
		closed.reads, closed.users = nil, nil
	}
	restrictions := slices.Concat(closed.writes, closed.reads)
	if len(restrictions) > 0 {
		if _, err := w.changeACLs(ctx, func(local []acl.Rule, owned []string) rules.ACLPlan {
			return rules.PlanReopening(restrictions, local, owned, closed.move)
		}); err != nil {
			return warnings, fmt.Errorf("the ACLs that have closed the source are not all undone: %w", err)
		}
	}
	if err := w.restoreUsers(ctx, closed.users); err != nil {
		return warnings, fmt.Errorf("the deleted users are not all restored: %w", err)
	}
	if undone := restrictionTexts(restrictions, closed.users); len(undone) > 0 {
		warnings = append(warnings, "these changes of the source are undone here, as the audit log shows: "+listed(undone))
	}
	return warnings, nil
}
