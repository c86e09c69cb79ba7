package authorizer

import "gregor/broker/internal/security/acl"

// InForce returns the policy and the current rules, for working out what a change would do. The caller must check the
// rights of whoever learns from them, and must not modify the policy.
func (a *Authorizer) InForce() (*acl.Policy, *acl.Set) { return &a.policy, a.rules.Load() }
