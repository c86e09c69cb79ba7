package accessview

import (
	"context"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
)

// declaredQuestion is answered with declaredWarnings.
const declaredQuestion = relay.Question[protocol.AccessChange, []string]("access.declared")

func withDeclaredWarnings(ctx context.Context, c relay.Caller, change Change, in protocol.AccessChange) (Change, error) {
	warnings, err := relay.Ask(ctx, c, c.Cluster().Self, declaredQuestion, in)
	change.Warnings = append(change.Warnings, warnings...)
	return change, err
}

func (c Config) judgeDeclared(_ context.Context, req api.Request, in protocol.AccessChange) ([]string, error) {
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		return nil, err
	}
	return c.declaredWarnings(in), nil
}

// declaredWarnings names the access that a change takes away and the file of this broker still declares.
func (c Config) declaredWarnings(in protocol.AccessChange) (warnings []string) {
	if len(in.SetPasswords)+len(in.RemoveUsers)+len(in.RemoveACLs) == 0 {
		return nil
	}
	state := c.Declared()
	if state == nil {
		return nil
	}
	const prefix = "The file of gregor.apply.file has "
	for _, name := range in.SetPasswords {
		if state.SetsPassword(name) {
			warnings = append(warnings, prefix+"a password for "+prose.Quote(name)+"; give it the new one too.")
		}
	}
	for _, name := range in.RemoveUsers {
		if state.HasUser(name) {
			warnings = append(warnings, prefix+"user "+prose.Quote(name)+"; remove it there too.")
		}
	}
	for _, a := range state.ACLs() {
		if slices.Contains(in.RemoveACLs, a) {
			warnings = append(warnings, prefix+"this ACL of "+prose.Quote(a.Principal)+"; remove it there too.")
		}
	}
	return api.Distinct(warnings)
}
