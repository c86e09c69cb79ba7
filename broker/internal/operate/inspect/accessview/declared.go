package accessview

import (
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/internal/protocol"
)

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
	for _, c := range in.SetPasswords {
		if state.SetsPassword(c.User) {
			warnings = append(warnings, prefix+"a password for "+prose.Quote(c.User)+"; give it the new one too.")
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
