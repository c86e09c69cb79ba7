package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/security/acl"
	"gregor/internal/meta"
)

// maxACLs keeps the digests within one node of the metadata, even while all rules are being replaced.
const maxACLs = 25_000

// readACLs returns all rules of the source, if the link can copy them.
func (c *Config) readACLs(ctx context.Context, source *remote.Client) ([]acl.Rule, error) {
	if c.ACLs == nil {
		return nil, errors.New("this cluster has no authorizer, so it would not enforce copied ACLs; " +
			"set authorizer.class.name, or use --acls=false")
	}
	all, err := source.ACLs(ctx)
	if copied := slices.DeleteFunc(slices.Clone(all), func(r acl.Rule) bool { return !rules.CopiesACL(r) }); len(copied) > maxACLs {
		return nil, tooManyACLs(len(copied))
	}
	return all, err
}

func tooManyACLs(n int) error {
	return fmt.Errorf("the source's rules make %d ACLs, and a link copies at most %d; use --acls=false, and create them here",
		n, maxACLs)
}

// localACLs returns nil without an authorizer.
func (c *Config) localACLs() (*acl.Policy, []acl.Rule) {
	if c.ACLs == nil {
		return nil, nil
	}
	policy, set := c.ACLs.InForce()
	return policy, allRules(set)
}

func allRules(set *acl.Set) []acl.Rule {
	return set.Select(acl.Filter{
		Type: kmsg.ACLResourceTypeAny, Kind: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
	})
}

// followsAccess reports whether the source still decides any ACLs, users or quotas here.
func (s *stored) followsAccess() bool { return !s.Stopped && !s.Paused }

func (r *round) copyACLs(ctx context.Context, _ []topic) (err error) {
	if !r.stored().followsAccess() {
		return nil
	}
	var plan rules.ACLPlan
	var skipped []string
	if r.sourceACLs, err = r.readACLs(ctx, r.client); err == nil {
		coming, _ := r.candidates(r.stored(), r.listing)
		err = r.change(ctx, func(ctx context.Context) (err error) {
			plan, skipped, err = r.applyACLs(ctx, r.sourceACLs, coming)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("ACLs are not copied: %w", err)
	}
	r.notice(skipped...)
	r.noticeEach(ruleTexts(plan.Withheld), "these DENY rules of the source are not applied to what has been promoted",
		"if one protects data, add it here")
	r.noticeEach(ruleTexts(plan.Kept), "these rights stay for what has been promoted, although the source does not have them",
		"if one should go, remove it here")
	return nil
}

// applyACLs also protects the topics that are about to become mirrors. It is called with changing held.
func (w *worker) applyACLs(ctx context.Context, source []acl.Rule, coming []string) (plan rules.ACLPlan, skipped []string, err error) {
	if s := w.stored(); !s.ACLs || !s.followsAccess() {
		return plan, nil, nil
	}
	moved, staying := w.splitTopics(nil)
	policy, _ := w.ACLs.InForce()
	skipped, err = w.changeACLs(ctx, func(local []acl.Rule, owned []string) rules.ACLPlan {
		plan = rules.PlanACLs(source, local, owned, rules.NewMove(moved, append(staying, coming...), policy, local))
		return plan
	})
	return plan, skipped, err
}

// changeACLs stores what the link needs to know of a plan, and then carries it out.
func (w *worker) changeACLs(
	ctx context.Context, decide func(local []acl.Rule, owned []string) rules.ACLPlan,
) (skipped []string, _ error) {
	var owned []string
	version, err := link.ReadNode(ctx, w.Tree, link.ACLsPath(w.name), &owned)
	if err != nil {
		return nil, err
	}
	remembered, err := readOptional[link.Restrictions](ctx, w.Config, link.RestrictionsPath(w.name))
	if err != nil {
		return nil, err
	}
	return w.ACLs.Reconcile(ctx, slog.String("link", w.name), func(inForce *acl.Set) (add, remove []acl.Rule, err error) {
		plan := decide(allRules(inForce), owned)
		if n := len(plan.Owned) - len(plan.Remove); n > maxACLs {
			return nil, nil, tooManyACLs(n)
		}
		if !w.stored().Legacy() {
			err = remembered.store(ctx, rules.Remember(remembered.value, plan, !remembered.exists, w.Now()))
		}
		// The write also proves that this broker is still the controller.
		if err == nil && (len(plan.Remove) > 0 || !slices.Equal(plan.Owned, owned)) {
			err = w.Controller.Commit(ctx, meta.SetOp(link.ACLsPath(w.name), link.Encode(plan.Owned), version))
		}
		return plan.Add, plan.Remove, err
	})
}

// compareACLs names the principals whose rules are not copied.
func (c *comparison) compareACLs(ctx context.Context) (err error) {
	if !c.definition.ACLs && !c.thorough {
		c.repeatPrevious()
		return nil
	}
	if c.sourceACLs == nil {
		c.sourceACLs, err = c.client.ACLs(ctx)
	}
	_, local := c.here.localACLs()
	c.nameClosingACLs(local)
	if err != nil && !errors.Is(err, remote.ErrNoAuthorizer) {
		return err
	}
	var leftOut, onCluster []string
	for _, r := range rules.Without(c.sourceACLs, local) {
		if !rules.CopiesACL(r) {
			onCluster = append(onCluster, r.Principal)
		} else if !c.definition.ACLs {
			leftOut = append(leftOut, r.Principal)
		}
	}
	c.leftOut(distinct(leftOut)...)
	c.noticeEach(onCluster, "rights on the cluster, on users and on tokens are not copied, so these principals lack some",
		"if an application needs one, create its ACL here")
	if c.definition.ACLs {
		c.nameLeftoverACLs(local)
	}
	return c.compareRestrictions(ctx)
}

func ruleTexts(all []acl.Rule) (texts []string) {
	for _, r := range all {
		texts = append(texts, r.String())
	}
	return texts
}
