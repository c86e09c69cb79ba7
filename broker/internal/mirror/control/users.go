package control

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/admin/inventory"
	"gregor/internal/limits/quota"
)

func principalOf(user string) string { return "User:" + user }

func (r *round) copyUsers(ctx context.Context, _ []topic) (err error) {
	if !r.stored().followsAccess() {
		return nil
	}
	if r.credentials, err = readCredentials(ctx, r.client, r.credentials); err == nil {
		err = r.change(ctx, r.applyUsers)
	}
	if err != nil {
		return fmt.Errorf("users are not copied: %w", err)
	}
	r.nameLeftoverUsers()
	if r.credentials.HasTokens {
		r.notice(tokensStay)
	}
	return nil
}

// reservedPrincipals returns those for whom a source may not choose a password, because they run this cluster.
func (c *Config) reservedPrincipals() map[string]bool {
	policy, local := c.localACLs()
	if policy == nil {
		return nil
	}
	reserved := map[string]bool{}
	for p := range policy.SuperUsers {
		reserved[p.String()] = true
	}
	strong := []kmsg.ACLOperation{
		kmsg.ACLOperationAll, kmsg.ACLOperationAlter, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationClusterAction,
		kmsg.ACLOperationCreateTokens, kmsg.ACLOperationDescribeTokens,
	}
	for _, r := range local {
		if !rules.CopiesACL(r) && r.Permission == acl.Allow && slices.Contains(strong, r.Operation) {
			reserved[r.Principal] = true
		}
	}
	return reserved
}

// wantedUsers returns the credentials that this side should have, and names the users that it cannot take.
func (r *round) wantedUsers(local map[string]string) map[string]string {
	wanted, reserved := map[string]string{}, r.reservedPrincipals()
	for name, value := range local {
		if reserved[principalOf(name)] {
			wanted[name] = value
		}
	}
	var taken, invalid []string
	for name, value := range r.credentials.Users {
		switch {
		case value == local[name]:
			wanted[name] = value
		case reserved[principalOf(name)], r.IsPlainUser(name):
			wanted[name] = local[name]
			taken = append(taken, name)
		case !remote.IsEntityName(name), name == quota.Default, joinCredentials(splitCredentials(value)) != value:
			invalid = append(invalid, name)
		default:
			wanted[name] = value
		}
	}
	const fix = "set their passwords here"
	r.noticeEach(taken, "these users are not copied, because their names administer this cluster or log in with PLAIN", fix)
	r.noticeEach(invalid, "these users have names or credentials that gregor cannot take", fix)
	return wanted
}

// applyUsers is called with changing held.
func (r *round) applyUsers(ctx context.Context) error {
	node, err := readOptional[link.Users](ctx, r.Config, link.UsersPath(r.name))
	if s := r.stored(); err != nil || !s.Credentials || !s.followsAccess() {
		return err
	}
	local, move := r.localUsers(), r.completedMove()
	plan := rules.PlanEntries(r.wantedUsers(local), local, node.value.Owned,
		func(name string) bool { return move.Uses(principalOf(name)) })
	r.noticeEach(plan.Local, "these users keep the passwords that were set here", "to copy the source's, delete them here")
	r.noticeEach(plan.Moved, "these users do not follow the source, because they may use what has been promoted",
		"add, change or delete them here")
	if err := node.store(ctx, rules.RememberUsers(node.value, plan, local, r.Now())); err != nil {
		return err
	}
	for name, value := range plan.Changes {
		if err := r.setUser(ctx, name, local[name], value); err != nil {
			return err
		}
	}
	return nil
}

// restoreUsers brings back users that the link has deleted. It is called with changing held.
func (w *worker) restoreUsers(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	node, err := readOptional[link.Users](ctx, w.Config, link.UsersPath(w.name))
	if err != nil {
		return err
	}
	next := node.value
	next.Owned = slices.Clone(next.Owned)
	for _, name := range names {
		next.Owned = append(next.Owned, rules.EntryDigest(name, next.Deleted[name].Credentials))
	}
	slices.Sort(next.Owned)
	if err := node.store(ctx, next); err != nil {
		return err
	}
	for _, name := range names {
		if err := w.setUser(ctx, name, "", next.Deleted[name].Credentials); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) setUser(ctx context.Context, name, before, after string) error {
	next := splitCredentials(after)
	if err := w.Entities.Update(ctx, quota.Entity{User: name}.Path(), false, func(keys configsync.Keys) (configsync.Keys, error) {
		if joinCredentials(keys) != before {
			return nil, errChangedHere
		}
		for _, m := range scram.Mechanisms() {
			setOrDelete(keys, m.String(), next[m.String()])
		}
		return keys, nil
	}); err != nil {
		return fmt.Errorf("user %.300q: %w", name, err)
	}
	w.Audit.Changed("SCRAM credentials changed", slog.String("link", w.name), "user", name, "deleted", after == "")
	w.jobs[aboutSource].Progress()
	return nil
}

// compareUsers names those who can log in at the source, but not here.
func (c *comparison) compareUsers(ctx context.Context) error {
	carried := c.definition.carries(inventory.Users)
	if !carried && !c.thorough {
		c.repeatPrevious()
		return nil
	}
	if c.definition.ACLs && c.here.ACLs != nil && !(carried && c.planning) {
		c.comparePrincipals()
	}
	if carried {
		return nil
	}
	names, err := c.client.Users(ctx)
	if err != nil {
		return err
	}
	local := c.here.localUsers()
	names = slices.DeleteFunc(names, func(name string) bool { return local[name] != "" || c.here.IsPlainUser(name) })
	isGregor, err := c.client.IsGregor(ctx)
	if isGregor {
		c.leftOut(distinct(names)...)
	} else {
		c.noticeEach(names, "this cluster lacks users of the source", inventory.Of(inventory.Users, inventory.FromKafka).Sentence)
	}
	return err
}

// comparePrincipals also finds the users of other mechanisms than SCRAM, which no request lists.
func (c *comparison) comparePrincipals() {
	var principals []string
	for _, r := range c.sourceACLs {
		if rules.CopiesACL(r) && r.Principal != acl.Everyone {
			principals = append(principals, r.Principal)
		}
	}
	principals = slices.DeleteFunc(distinct(principals), func(p string) bool { return c.here.ACLs.WayIn(p, c.here.MayLogIn) != "" })
	c.noticeEach(principals, "the copied ACLs name principals that cannot log in here", "create their users here")
}
