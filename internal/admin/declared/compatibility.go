package declared

import (
	"context"
)

const compatibilityKey = "compatibility"

// planLevel plans the compatibility level that an entry declares.
func (p *schemaPlanner) planLevel(ctx context.Context, v version) error {
	if v.level == "" {
		return nil
	}
	if err := p.readRules(ctx, v.Subject); err != nil {
		return err
	}
	if v.level == resetValue {
		return p.planLevelReset(ctx, v)
	}
	s := p.subjects[v.Subject]
	if v.level == s.level || p.skipsReadOnly(v, compatibilityKey, s.level, v.level) {
		return nil
	}
	p.add(v.place, Change{Kind: "schema", Name: v.Subject, Key: compatibilityKey, Old: s.level, New: v.level})
	p.steps = append(p.steps, func(ctx context.Context) error {
		return v.failure(p.registry.SetLevel(ctx, v.Subject, v.level))
	})
	s.level, s.newLevel = v.level, true
	return nil
}

func (p *schemaPlanner) planLevelReset(ctx context.Context, v version) error {
	own, hasOthers, err := p.registry.OwnLevel(ctx, v.Subject)
	if err != nil || own == "" || p.skipsReadOnly(v, compatibilityKey, own, resetValue) {
		return err
	}
	if hasOthers { // a registry removes the settings of a subject only all together
		p.unchangeable(v.place, Drift{Kind: "schema", Name: v.Subject, Key: compatibilityKey, Cluster: own, File: v.level})
		p.warnf(v.place, "subject %q keeps its compatibility, because a reset would remove its other settings too; "+
			"write compatibility: %s", v.Subject, own)
		return nil
	}
	inherited, err := p.registry.InheritedLevel(ctx, v.Subject)
	if err != nil {
		return err
	}
	p.add(v.place, Change{Kind: "schema", Name: v.Subject, Key: compatibilityKey, Old: own, New: resetValue})
	p.steps = append(p.steps, func(ctx context.Context) error {
		return v.failure(p.registry.ResetSettings(ctx, v.Subject))
	})
	s := p.subjects[v.Subject]
	s.level, s.newLevel = inherited, true
	return nil
}

// findUndeclaredLevels names the subjects that have a compatibility level of their own, and no entry with one.
func (p *schemaPlanner) findUndeclaredLevels(ctx context.Context) error {
	covered := map[string]bool{}
	for _, v := range p.state.schemas {
		covered[v.Subject] = covered[v.Subject] || v.level != ""
	}
	for _, v := range p.state.schemas {
		if covered[v.Subject] {
			continue
		}
		covered[v.Subject] = true
		own, _, err := p.registry.OwnLevel(ctx, v.Subject)
		if err != nil {
			return v.failure(err)
		}
		if own != "" {
			p.undeclared(v.place, Drift{Kind: "schema", Name: v.Subject, Key: compatibilityKey, Cluster: own})
		}
	}
	return nil
}
