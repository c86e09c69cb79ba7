package control

import (
	"context"
	"slices"
	"strconv"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/security/acl"
	"gregor/internal/admin/inventory"
	"gregor/internal/config/systemtopic"
	"gregor/internal/limits/quota"
)

// A link changes only the ACLs, users and quotas that it owns. On the way back they all exist already, so --adopt takes
// over those that the source has too. What the source lacks is only named, because it may never have been copied there.

// takeover has the digests of what a link is going to own.
type takeover struct{ acls, users, quotas []string }

// planTakeover leaves out whatever an application with a topic outside the link may use.
func (p *plan) planTakeover(ctx context.Context) error {
	if !p.request.Adopt || len(p.added) == 0 {
		return nil
	}
	var outside []string
	for _, t := range p.manager.Catalog.Unsorted() {
		if _, added := p.added[t.Name]; !added && linkOf(t) != p.next.Name && !systemtopic.IsInternal(t.Name) {
			outside = append(outside, t.Name)
		}
	}
	policy, local := p.manager.localACLs()
	others := rules.NewMove(outside, nil, policy, local)
	p.takeover.acls = rules.CommonACLs(p.acls, local, others)
	if policy != nil && !policy.AllowIfNoRule { // otherwise no rule tells which users run this cluster
		p.takeOverUsers(others)
	}
	return p.takeOverQuotas(ctx, others)
}

func (p *plan) takeOverUsers(others rules.Move) {
	reserved := p.manager.reservedPrincipals()
	var replaced []string
	p.takeover.users, replaced = rules.CommonEntries(p.users, p.manager.localUsers(), func(name string) bool {
		return others.Uses(principalOf(name)) || reserved[principalOf(name)] || p.manager.IsPlainUser(name)
	})
	if len(replaced) > 0 {
		p.warn("these users get the passwords of the source: %s", listed(replaced))
	}
}

func (p *plan) takeOverQuotas(ctx context.Context, others rules.Move) error {
	local := p.manager.localQuotas()
	scratch := comparison{definition: p.next, client: p.source} // compareQuotas names the gaps
	source, err := scratch.readQuotas(ctx, local)
	if err != nil {
		return scratch.unknownIfRefused(err)
	}
	var replaced []string
	p.takeover.quotas, replaced = rules.CommonEntries(source, local, quotasOf(others))
	if len(replaced) > 0 {
		p.warn("these quotas get the values of the source: %s", listed(quotaTexts(replaced)))
	}
	return nil
}

// takeOver is called with changing held.
func (w *worker) takeOver(ctx context.Context, t takeover) error {
	if err := w.addDigests(ctx, link.ACLsPath(w.name), t.acls); err != nil {
		return err
	}
	if err := w.addDigests(ctx, link.QuotasPath(w.name), t.quotas); err != nil {
		return err
	}
	node, err := readOptional[link.Users](ctx, w.Config, link.UsersPath(w.name))
	if err != nil || len(t.users) == 0 {
		return err
	}
	users := node.value
	users.Owned = distinct(slices.Concat(users.Owned, t.users))
	return node.store(ctx, users)
}

func (w *worker) addDigests(ctx context.Context, path string, digests []string) error {
	node, err := readOptional[[]string](ctx, w.Config, path)
	if err != nil || len(digests) == 0 {
		return err
	}
	return node.store(ctx, distinct(slices.Concat(node.value, digests)))
}

// adopts reports whether a topic was here before the link had it.
func (c *Config) adopts(s *stored, name string) bool {
	local := c.Catalog.ByName(name)
	return s.records[name].AdoptedAt > 0 || local != nil && linkOf(local) == ""
}

// returning describes the applications of the adopted topics among those that are compared.
func (c *comparison) returning() rules.Move {
	adopted := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return !c.here.adopts(c.definition, name) })
	if len(adopted) == 0 {
		return rules.Move{}
	}
	policy, local := c.here.localACLs()
	return rules.NewMove(adopted, nil, policy, local)
}

// nameLeftoverACLs names the rights that may have been withdrawn while the application ran at the source.
func (c *comparison) nameLeftoverACLs(local []acl.Rule) {
	returning := c.returning()
	leftover := slices.DeleteFunc(rules.Without(local, c.sourceACLs), func(r acl.Rule) bool {
		return r.Permission != acl.Allow || !rules.CopiesACL(r) || !returning.Concerns(r)
	})
	c.noticeEach(ruleTexts(leftover), "these rights for adopted topics exist only here",
		"if the source has withdrawn one, remove it here")
}

func (r *round) nameLeftoverUsers() {
	returning, reserved := r.returning(), r.reservedPrincipals()
	var leftover []string
	for name := range r.localUsers() {
		if r.credentials.Users[name] == "" && returning.Uses(principalOf(name)) && !reserved[principalOf(name)] {
			leftover = append(leftover, name)
		}
	}
	r.noticeEach(leftover, "these users may use adopted topics, and exist only here",
		"if the source has deleted one, delete it here")
}

// nameClosingACLs finds the DENY rules that may have closed this cluster when the applications left it.
func (c *comparison) nameClosingACLs(local []acl.Rule) {
	returning := c.returning()
	for _, r := range rules.Without(local, c.sourceACLs) {
		if r.Permission != acl.Deny || !rules.CopiesACL(r) || !returning.Concerns(r) || !returning.Uses(r.Principal) {
			continue
		}
		wider := func(s acl.Rule) bool { return s.Entry == r.Entry && s.Type == r.Type && s.Covers(r.Name) }
		if r.Kind == acl.Literal && slices.ContainsFunc(c.sourceACLs, wider) { // the link may have narrowed that one
			continue
		}
		c.lacks(inventory.Gap{
			Level: inventory.Closes, Name: r.String(),
			What: "these DENY rules of this cluster would lock returning clients out", Fix: "remove them here",
		})
	}
}

// nameClosingQuotas is nameClosingACLs for quotas.
func (c *comparison) nameClosingQuotas() {
	applies := quotasOf(c.returning())
	var closing []string
	for name, text := range c.here.localQuotas() {
		_, key := quotaAt(name)
		kind, _ := quota.KindOf(key)
		if value, err := strconv.ParseFloat(text, 64); err == nil && rules.QuotaCloses(kind, value) && applies(name) {
			closing = append(closing, name)
		}
	}
	for _, text := range quotaTexts(closing) {
		c.lacks(inventory.Gap{
			Level: inventory.Closes, Name: text,
			What: "these quotas of this cluster would stop returning clients", Fix: "remove them here",
		})
	}
}
