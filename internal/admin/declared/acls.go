package declared

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
)

func (p *Plan) planACLs(ctx context.Context) error {
	var first place
	switch {
	case len(p.state.acls) > 0:
		first = p.state.acls[0].place
	case len(p.state.users) > 0:
		first = p.state.users[0].place
	default:
		return nil
	}
	to := admin.To(p.target.Cluster, admin.AnyBroker)
	existing, err := acls.All(ctx, to)
	if errors.Is(err, acls.ErrNoAuthorizer) && len(p.state.acls) == 0 {
		return nil
	}
	if err != nil {
		return first.wrap(err)
	}
	p.planNewACLs(existing)
	p.planUndeclaredACLs(existing)
	p.steps = append(p.steps, func(ctx context.Context) error {
		if err := acls.Create(ctx, to, p.NewACLs); err != nil {
			return first.wrap(err)
		}
		return first.wrap(p.Pruned.Apply(ctx, to))
	})
	return nil
}

func (p *Plan) planNewACLs(existing []acls.Rule) {
	present := make(map[acls.Rule]bool, len(existing))
	for _, rule := range existing {
		present[rule] = true
	}
	for _, a := range p.state.acls {
		if present[a.Rule] {
			continue
		}
		present[a.Rule] = true
		if a.Allows() && p.state.given[a.grant()] {
			p.withhold(a.place, a.change())
			continue
		}
		p.NewACLs = append(p.NewACLs, a.Rule)
		p.add(a.place, a.change())
	}
	// Denials go first, so that no run that is cut short allows more than the file does.
	slices.SortStableFunc(p.NewACLs, func(a, b acls.Rule) int { return cmp.Compare(a.Permission, b.Permission) })
}

// planUndeclaredACLs deals with the rights of declared users that the state lacks. A denial is no right.
func (p *Plan) planUndeclaredACLs(existing []acls.Rule) {
	users := map[string]place{}
	for _, u := range p.state.users {
		users["User:"+u.name] = u.place
	}
	delete(users, "User:*") // it means everyone, even if a user has that name
	declared := map[acls.Rule]bool{}
	for _, a := range p.state.acls {
		declared[a.Rule] = true
	}
	undeclared := acls.PlanRemoval(slices.Concat(existing, p.NewACLs), p.target.DeniesByDefault, func(r acls.Rule) bool {
		_, ofUser := users[r.Principal]
		return ofUser && r.Allows() && !declared[r]
	})
	if !p.target.Prune {
		for _, r := range undeclared.Rules {
			at := users[r.Principal]
			p.Drift = append(p.Drift,
				Drift{Kind: "acl", Name: r.Principal, Cluster: r.Describe(), Reason: "undeclared", Place: string(at)})
			p.warnf(at, "%s has the ACL %s, which the file lacks; add it, or remove it with gregor apply --prune",
				r.Principal, r.Describe())
		}
		return
	}
	p.Pruned = undeclared
	causes := map[acls.Resource]place{}
	for _, r := range undeclared.Rules {
		causes[r.Resource] = users[r.Principal]
		p.add(users[r.Principal], Change{Kind: "acl", Name: r.Principal, Old: r.Describe(), Removes: true})
	}
	for _, r := range undeclared.Placeholders {
		p.add(causes[r.Resource], acl{Rule: r}.change())
	}
}

func (a acl) change() Change { return Change{Kind: "acl", Name: a.Principal, New: a.Describe()} }
