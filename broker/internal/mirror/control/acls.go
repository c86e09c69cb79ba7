package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/broker/internal/security/acl"
	"gregor/broker/meta"
	"gregor/internal/mirrorapi"
)

// maxACLs keeps the digests within one node of the metadata, even while all rules are being replaced.
const maxACLs = 25_000

// readACLs returns the source's rules that are copied, and a warning about the principals that cannot log in here.
func (c *Config) readACLs(ctx context.Context, source *remote.Client) (copied []acl.Rule, warnings []string, err error) {
	if c.ACLs == nil {
		return nil, nil, errors.New("this cluster has no authorizer, so it would not enforce copied ACLs; " +
			"set authorizer.class.name, or use --acls=false")
	}
	all, err := source.ACLs(ctx)
	if err != nil {
		return nil, nil, err
	}
	if copied = slices.DeleteFunc(all, func(r acl.Rule) bool { return !rules.CopiesACL(r) }); len(copied) > maxACLs {
		return nil, nil, fmt.Errorf("the source has %d ACLs, and a link copies at most %d; use --acls=false and "+
			"gregor acl add", len(copied), maxACLs)
	}
	principals := map[string]bool{}
	for _, r := range copied {
		principals[r.Principal] = true
	}
	maps.DeleteFunc(principals, func(p string, _ bool) bool { return p == acl.Everyone || c.ACLs.WayIn(p, c.MayLogIn) != "" })
	if len(principals) > 0 {
		warnings = append(warnings, "the copied ACLs name principals that cannot log in here: "+
			listed(slices.Sorted(maps.Keys(principals)))+"; passwords are not copied, so add them with gregor user add")
	}
	return copied, warnings, nil
}

func followsACLs(s *stored) bool { return s.ACLs && !s.Stopped && !s.Paused }

func (r *round) copyACLs(ctx context.Context, _ []topic) error {
	if !followsACLs(r.stored()) {
		return nil
	}
	source, warnings, err := r.readACLs(ctx, r.client)
	if err == nil {
		err = r.change(ctx, func(ctx context.Context) error {
			skipped, err := r.applyACLs(ctx, source)
			warnings = append(warnings, skipped...)
			return err
		})
	}
	if err != nil {
		err = fmt.Errorf("ACLs are not copied: %w", err)
	}
	r.notice(warnings...)
	return err
}

// applyACLs is called with changing held.
func (w *worker) applyACLs(ctx context.Context, source []acl.Rule) (skipped []string, err error) {
	if !followsACLs(w.stored()) {
		return nil, nil
	}
	var owned []string
	version, err := link.ReadNode(ctx, w.Tree, link.ACLsPath(w.name), &owned)
	if err != nil {
		return nil, err
	}
	return w.ACLs.Reconcile(ctx, slog.String("link", w.name), func(inForce *acl.Set) (add, remove []acl.Rule, err error) {
		local := inForce.Select(acl.Filter{
			Type: kmsg.ACLResourceTypeAny, Kind: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
		})
		plan := rules.PlanACLs(source, local, owned, func(name string) bool {
			t, ok := w.topic(name)
			return ok && (t.State == mirrorapi.Stopping || t.State == mirrorapi.Promoted)
		})
		// The write also proves that this broker is still the controller.
		if len(plan.Remove) > 0 || !slices.Equal(plan.Owned, owned) {
			err = w.Controller.Commit(ctx, meta.SetOp(link.ACLsPath(w.name), link.Encode(plan.Owned), version))
		}
		return plan.Add, plan.Remove, err
	})
}
