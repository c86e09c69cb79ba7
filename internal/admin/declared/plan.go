package declared

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// Target is a cluster as one user reaches it.
type Target struct {
	Cluster admin.Cluster
	// Registry is called only if there are schemas.
	Registry func(context.Context) (schemaclient.Client, error)
	Compare  admin.CompareCredentials
	// Prune takes from the declared users the rights that the state lacks. Without it, they are Drift.
	Prune bool
	// DeniesByDefault is that of protocol.AccessVerdict. Only Prune needs it.
	DeniesByDefault bool
}

// Change is one line of a plan. Without a Key, it creates something, and New describes that.
type Change struct {
	Kind string `json:"kind"` // topic, queue, schema, user, acl or quota
	Name string `json:"name"`
	Key  string `json:"key,omitempty"`
	Old  string `json:"old,omitempty"`
	New  string `json:"new"`
	// Removes means that it removes what Old describes.
	Removes bool `json:"removes,omitempty"`
	// DeletesRecords means that the change is made only with consent.
	DeletesRecords bool   `json:"deletes_records,omitempty"`
	Harm           Harm   `json:"harm,omitempty"`
	Consequence    string `json:"consequence,omitempty"`
	Place          string `json:"place"`
}

// Details describes the change without its subject.
func (c Change) Details() string {
	if c.Key == "" {
		return cmp.Or(c.New, c.Old)
	}
	return fmt.Sprintf("%s: %s -> %s", c.Key, cmp.Or(c.Old, "(none)"), cmp.Or(c.New, "(none)"))
}

func (c Change) String() string {
	return fmt.Sprintf("%s: %s %s, %s", c.Place, c.Kind, c.Name, c.Details())
}

// Plan is the validated difference between a State and a cluster.
type Plan struct {
	Changes []Change
	// Withheld are the changes that delete records and were not allowed. No other setting of their topics changes.
	// They are followed by those that would give back revoked access: see State.AfterGiving.
	Withheld []Change
	Drift    []Drift
	Warnings []string
	// Topics are those that exist once the plan is applied, and NewACLs those that it adds.
	Topics  []string
	NewACLs []acls.Rule
	// Pruned are the ACLs that it removes.
	Pruned acls.Removal

	target   Target
	state    *State
	allow    func(Change) bool
	steps    []step
	replaced []user // those whose passwords it replaces
}

// step makes some of the changes.
type step func(context.Context) error

// Prepare changes nothing. Only the changes that delete records are put to allow.
func Prepare(ctx context.Context, target Target, state *State, allow func(Change) bool) (p *Plan, err error) {
	err = whileOvertaken(ctx, func() error {
		p = &Plan{Changes: []Change{}, target: target, state: state, allow: allow}
		// Schemas are first, because the registry cannot validate all of them in advance. Quotas and ACLs are late,
		// because they may restrict the user who applies them. A replaced password may even end its session.
		for _, plan := range []step{
			p.planSchemas, p.planTopics, p.planUsers, p.planQuotas, p.planACLs, p.planReplacedPasswords,
		} {
			if err := plan(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	return p, err
}

// Apply makes the changes. If somebody else makes one of them first, as the nodes of a new cluster do, it plans the rest
// again. A change that deletes records and was not in p is then added to Withheld.
func (p *Plan) Apply(ctx context.Context) error {
	steps, first := p.steps, true
	return whileOvertaken(ctx, func() error {
		if !first {
			rest, err := Prepare(ctx, p.target, p.state, func(c Change) bool { return slices.Contains(p.Changes, c) })
			if err != nil {
				return err
			}
			steps, p.Withheld = rest.steps, rest.Withheld
		}
		first = false
		for _, apply := range steps {
			if err := apply(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

// Access returns what the plan does to access, for protocol.JudgeAccess.
func (p *Plan) Access() protocol.AccessChange {
	change := protocol.AccessChange{
		AddACLs: acls.Named(slices.Concat(p.NewACLs, p.Pruned.Placeholders)), RemoveACLs: acls.Named(p.Pruned.Rules),
	}
	for _, u := range p.replaced {
		change.SetPasswords = append(change.SetPasswords, admin.NewCredentials(u.passwords())...)
	}
	return change
}

// add warns of a change that is dangerous.
func (p *Plan) add(at place, c Change) {
	c.Place = string(at)
	p.Changes = append(p.Changes, c)
	if c.Harm != 0 {
		p.warnf(at, "%s %q: %s", c.Kind, c.Name, c.Consequence)
	}
}

func (p *Plan) warnf(at place, format string, args ...any) {
	p.Warnings = append(p.Warnings, at.errorf(format, args...).Error())
}

// validateAndAdd has the cluster validate a change, and adds the step that makes it.
func (p *Plan) validateAndAdd(ctx context.Context, send func(ctx context.Context, validateOnly bool) error) error {
	p.steps = append(p.steps, func(ctx context.Context) error { return send(ctx, false) })
	return send(ctx, true)
}

var errOvertaken = errors.New("somebody else is changing the same thing; try again")

// IsOvertaken reports whether err can come from a change that has been made since the cluster was read.
func IsOvertaken(err error) bool {
	return errors.Is(err, errOvertaken) || errors.Is(err, kerr.TopicAlreadyExists) ||
		errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.LeaderNotAvailable) ||
		errors.Is(err, kerr.NotController)
}

func whileOvertaken(ctx context.Context, attempt func() error) error {
	const attempts = 8
	var pause backoff.Backoff
	for i := 1; ; i++ {
		err := attempt()
		if !IsOvertaken(err) || i == attempts {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause.Next(20*time.Millisecond, time.Second)):
		}
	}
}
