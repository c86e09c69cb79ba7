package declared

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/admin/acls"
)

func (p *Plan) planACLs(ctx context.Context) error {
	if len(p.state.acls) == 0 {
		return nil
	}
	first := p.state.acls[0]
	existing, err := listACLs(ctx, p.target.Cluster)
	if err != nil {
		return first.wrap(err)
	}
	present := make(map[acls.Rule]bool, len(existing))
	for _, rule := range existing {
		present[rule] = true
	}
	for _, a := range p.state.acls {
		if present[a.Rule] {
			continue
		}
		present[a.Rule] = true
		if a.allows() && p.state.given[a.grant()] {
			p.withhold(a.place, a.change())
			continue
		}
		p.NewACLs = append(p.NewACLs, a.Rule)
		p.add(a.place, a.change())
	}
	// Denials go first, so that no run that is cut short allows more than the file does.
	slices.SortStableFunc(p.NewACLs, func(a, b acls.Rule) int { return cmp.Compare(a.Permission, b.Permission) })
	p.steps = append(p.steps, func(ctx context.Context) error {
		return first.wrap(acls.Create(ctx, admin.To(p.target.Cluster, admin.AnyBroker), p.NewACLs))
	})
	return nil
}

func (a acl) change() Change { return Change{Kind: "acl", Name: a.Principal, New: describeACL(a.Rule)} }

func listACLs(ctx context.Context, c admin.Cluster) ([]acls.Rule, error) {
	all, _ := new(acls.Selection).Filters(kmsg.ACLResourcePatternTypeAny) // an empty selection is valid
	return acls.Describe(ctx, admin.To(c, admin.AnyBroker), all)
}

func describeACL(r acls.Rule) string {
	return fmt.Sprintf("%v %v on %v %v %s from %s", r.Permission, r.Operation, r.Pattern, r.Type, r.Name, r.Host)
}
