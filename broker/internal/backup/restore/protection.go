package restore

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/security/protection"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// protectionOf returns what a backup remembers. Those of release 0.6 have only the summary.
func protectionOf(b *backup.Backup) (protection.State, error) {
	s, err := protection.Decode(b.Tree[protection.Path])
	s.Nodes = nil // they were nodes of the old cluster
	s.Authorizer = s.Authorizer || b.Authorizer
	s.Deny = s.Deny || (b.Authorizer && !b.AllowIfNoACL)
	return s, err
}

// checkAuthorizer refuses settings that merely lack the authorizer, before the bucket changes hands. The start checks
// the rest, so the refusal's advice covers that too.
func (p *plan) checkAuthorizer() (err error) {
	if p.protection, err = protectionOf(p.backup); err != nil || !p.protection.Authorizer {
		return err
	}
	enforcing := protection.State{Authorizer: true, Deny: true}
	if err := enforcing.Check(p.Settings); err != nil {
		err = cmp.Or(p.protection.With(enforcing).Check(p.Settings), err)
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
	conf := p.effectiveSettings()
	var lacking []string
	for _, gap := range p.protection.Gaps(conf) {
		if (gap.Meant && gap.Opens()) || (!gap.Meant && p.ReadOnly) {
			lacking = append(lacking, gap.What())
		}
	}
	for _, what := range slices.Compact(lacking) { // each mechanism of a listener has a gap of its own
		p.notef("Warning: the data was secured, and these settings open it: they lack %s.", what)
	}
	if err := p.protection.Check(conf); err != nil && p.ReadOnly {
		p.protection = protection.State{} // a drill may be open, as far as checkAuthorizer allows
	} else if err != nil {
		p.notef("Warning: a start with these settings will be refused: %v", err)
	}
	delete(p.backup.Tree, protection.Path)
	if s := p.protection.With(protection.Initial(conf)); s.Secured() {
		p.backup.Tree[protection.Path] = s.Encode()
	}
	return nil
}

// effectiveSettings adds the dynamic settings that a backup has, which are those for all brokers. A start leaves out
// those that it cannot use, and so does this.
func (p *plan) effectiveSettings() *config.Server {
	keys, _ := p.backup.Tree.Config(meta.DefaultBrokerConfigPath)
	dynamic := config.Layer{Origin: "cluster configuration", Source: config.SourceDynamicDefault, Values: keys}
	conf, _, err := config.NewServer(dynamic, p.Settings.Static())
	if err != nil {
		return p.Settings
	}
	return conf
}
