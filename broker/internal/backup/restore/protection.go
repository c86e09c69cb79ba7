package restore

import (
	"fmt"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/security/protection"
)

// protectionOf returns what a backup remembers. Those of release 0.6 have only the summary.
func protectionOf(b *backup.Backup) (protection.State, error) {
	s, err := protection.Decode(b.Tree[protection.Path])
	s.Authorizer = s.Authorizer || b.Authorizer
	s.Deny = s.Deny || (b.Authorizer && !b.AllowIfNoACL)
	return s, err
}

// checkAuthorizer refuses settings that merely lack the authorizer, before the bucket changes hands. The start checks
// the rest.
func (p *plan) checkAuthorizer() (err error) {
	if p.protection, err = protectionOf(p.backup); err != nil || !p.protection.Authorizer {
		return err
	}
	if err := (protection.State{Authorizer: true, Deny: true}).Check(p.Settings); err != nil {
		return fmt.Errorf("the old cluster enforced ACLs, so give --config a file such as gregor security init writes: %w", err)
	}
	return nil
}

// inheritProtection keeps a moment from before the data was secured from opening it.
func (p *plan) inheritProtection(newest *backup.Backup) error {
	current, err := protectionOf(newest)
	p.protection = current.With(p.protection)
	return err
}

// keepProtection makes the restored metadata remember the protections of the old cluster and of the new settings.
func (p *plan) keepProtection() error {
	for _, gap := range p.protection.Gaps(p.Settings) {
		if gap.Meant || p.ReadOnly {
			p.notef("Warning: the data was secured, and these settings open it: they lack %s.", gap.What)
		}
	}
	if err := p.protection.Check(p.Settings); err != nil && p.ReadOnly {
		p.protection = protection.State{} // a drill may be open, as far as checkAuthorizer allows
	} else if err != nil {
		p.notef("Warning: a start with these settings will be refused: %v", err)
	}
	delete(p.backup.Tree, protection.Path)
	if s := p.protection.With(protection.Of(p.Settings)); s.Secured() {
		p.backup.Tree[protection.Path] = s.Encode()
	}
	return nil
}
