package authorizer

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"gregor/broker/internal/security/acl"
)

// Reconcile makes the changes that plan finds in the current rules. It takes rights away before it gives any, so that
// nobody ever has one that they have neither before nor after. It skips and describes the allowing rules that cannot be
// stored here; a denying one is an error. plan must not call the authorizer.
func (a *Authorizer) Reconcile(
	ctx context.Context, by slog.Attr, plan func(*acl.Set) (add, remove []acl.Rule, err error),
) (skipped []string, err error) {
	a.changing.Lock()
	defer a.changing.Unlock()
	if err := a.syncWithLeader(ctx); err != nil {
		return nil, err
	}
	add, remove, err := plan(a.rules.Load())
	if err != nil {
		return nil, err
	}
	var deny, revoke, allow, lift batch
	var unstorable error
	for _, r := range add {
		step := &deny
		if r.Permission == acl.Allow {
			step = &allow
		}
		if err := a.checkNew(r); err == nil {
			step.edit(r.Pattern).Add = append(step.edit(r.Pattern).Add, r.Entry)
		} else if err = fmt.Errorf("the ACL %.300q cannot be stored here: %.300v", r, err); step == &allow {
			skipped = append(skipped, err.Error())
		} else {
			unstorable = err
		}
	}
	for _, r := range remove {
		step := &lift
		if r.Permission == acl.Allow {
			step = &revoke
		}
		step.edit(r.Pattern).Remove = append(step.edit(r.Pattern).Remove, r.Entry)
	}
	run := func(what string, step batch) (first error) {
		if len(step.edits) > 0 {
			a.commit(ctx, by, what, step.edits)
		}
		for _, e := range step.edits {
			first = cmp.Or(first, e.Err)
		}
		return first
	}
	if err := cmp.Or(run("ACL added", deny), run("ACL deleted", revoke), unstorable); err != nil {
		return skipped, err
	}
	if err := run("ACL added", allow); err != nil {
		return skipped, err
	}
	return skipped, run("ACL deleted", lift)
}
