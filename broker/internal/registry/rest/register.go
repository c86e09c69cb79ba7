package rest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
)

// errOutdated means that something has changed on which the check of a schema has relied.
var errOutdated = errors.New("the subject has changed")

// registration is a proposal that has passed its checks.
type registration struct {
	*proposal
	similar []*model.Schema // those that were searched for same
	same    *model.Schema   // has the id that the new version gets, or is nil
}

func (c *call) register() (any, error) {
	if err := cmp.Or(c.check(api.Write, c.subject), model.CheckSubject(c.subject)); err != nil {
		return nil, err
	}
	// A new context starts with ids that records carry already, and lookups by id search all contexts.
	if context := model.ContextOf(c.subject); !c.state.HasContext(context) {
		if err := c.req.Check(api.AlterConfigs, api.Cluster()); err != nil {
			return nil, fmt.Errorf("to create the context %q, %w", context, err)
		}
	}
	v, err := c.tryToRegister()
	if !errors.Is(err, errOutdated) {
		return c.show(v, err)
	}
	// Requests that compete for a subject take turns. Otherwise each success would make all others start again.
	turn := c.retrying[crc32.ChecksumIEEE([]byte(c.subject))%uint32(len(c.retrying))]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
	for errors.Is(err, errOutdated) {
		v, err = c.tryToRegister()
	}
	return c.show(v, err)
}

func (c *call) tryToRegister() (*model.Version, error) {
	// The checks may take long, so other changes go on meanwhile.
	v, r, err := c.prepare()
	if err != nil {
		return nil, err
	}
	if v != nil {
		r.NoteUse(v)
		return v, nil
	}
	err = c.change(func(ids store.IDs) (records []model.Record, err error) {
		if v, records, err = c.plan(r, ids); err == nil {
			c.details = []any{"version", v.Number, "id", v.Schema.ID}
		}
		return records, err
	})
	if err != nil {
		return nil, err
	}
	if stored, err := c.state.Version(v.VersionKey, model.Live); err == nil && stored.Schema.ID == v.Schema.ID {
		r.NoteUse(stored)
		return stored, nil // with its timestamp
	}
	return v, nil
}

// findRegistered returns the version that makes a registration unnecessary, or nil.
func (p *proposal) findRegistered() (*model.Version, error) {
	versions := p.versions
	if p.asLatest && p.id == 0 {
		versions = p.latest()
	}
	versions = slices.DeleteFunc(slices.Clone(versions), func(v *model.Version) bool {
		return v.Deleted || p.id != 0 && v.Schema.ID != p.id || p.number != 0 && v.Number != p.number
	})
	v, err := p.find(versions)
	if v != nil || err != nil || p.StatedVersion() == p.nextVersion() {
		return v, err
	}
	// Any other confluent:version is corrected when it is stored, and a repeated request must find the result.
	return p.findButForVersion(p.latest(), func(v *model.Version) bool { return slices.Contains(versions, v) })
}

func (p *proposal) nextVersion() string { return strconv.Itoa(int(model.NextNumber(p.versions))) }

// prepare returns either the version that has the schema already, or what is needed to add one.
func (c *call) prepare() (_ *model.Version, r registration, err error) {
	if r.proposal, err = c.propose(c.subject); err != nil {
		return nil, r, err
	}
	defer r.Close()
	known, err := r.findRegistered()
	if known != nil || err != nil {
		return known, r, err
	}
	if err := c.state.CheckWritable(c.subject); err != nil {
		return nil, r, err
	}
	if r.rules.Mode == model.Import {
		err = c.checkImport(&r)
	} else {
		r.Disambiguate()
		err = c.checkNew(&r)
	}
	return nil, r, err
}

func (c *call) checkImport(r *registration) error {
	if r.id == 0 {
		return model.NotPermitted.Errorf("subject %q is in import mode; send an id, or set its mode to READWRITE", c.subject)
	}
	// All subjects share the ids. Whoever chooses one could use them up, or give old records another meaning.
	if err := cmp.Or(c.req.Check(api.AlterConfigs, api.Cluster()), r.Parse()); err != nil {
		return err
	}
	if json.Valid([]byte(r.sent)) {
		r.Text = r.sent // Parse may have printed an Avro schema again, but records can carry the GUID of this text
	}
	replaced := func(v *model.Version) bool { return v.Number == r.number && v.Schema.ID != r.id }
	if slices.ContainsFunc(r.versions, replaced) {
		if err := c.check(api.Delete, c.subject); err != nil {
			return fmt.Errorf("to replace version %d, %w", r.number, err)
		}
	}
	if r.same = c.state.ByID(r.Context, r.id); r.same != nil {
		if i, err := r.Find([]*model.Schema{r.same}, false); i < 0 {
			return cmp.Or(err, model.NotPermitted.Errorf("id %d names another schema; import into another context", r.id))
		}
	}
	return nil
}

func (c *call) checkNew(r *registration) error {
	live := model.Live.Select(r.versions)
	switch {
	case r.id != 0:
		if v, _ := r.find(live); v != nil && v.Schema.ID != r.id {
			return model.IDMismatch.Errorf("the schema has id %d and not %d; leave the id out", v.Schema.ID, r.id)
		}
		return model.NotPermitted.Errorf("subject %q is not in import mode; leave the id out, or set that mode", c.subject)
	case r.rules.AddsRules:
		return model.NotPermitted.Errorf("the configuration for subject %q has a defaultRuleSet or overrideRuleSet, "+
			"which gregor does not apply; delete that configuration, and send the rules with the schema", c.subject)
	case len(live) > 0:
		r.Inherit(&live[len(live)-1].Schema.Content)
	}
	if r.number != 0 || r.asLatest || r.StatedVersion() != "" {
		r.SetStatedVersion(r.nextVersion())
	}
	problems, err := r.Problems(r.rules.Level.Among(live), r.rules)
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		return model.Incompatible.Errorf("the schema is incompatible with an earlier schema of subject %q at level %s: %s",
			c.subject, r.rules.Level, strings.Join(problems, "; "))
	}
	r.similar = c.state.Similar(r.Context, r.Text)
	schemas := slices.Clone(r.similar)
	for _, v := range model.OnlyDeleted.Select(r.versions) {
		schemas = append(schemas, v.Schema)
	}
	i, err := r.Find(schemas, false)
	if i >= 0 {
		r.same = schemas[i]
	}
	return err
}

// plan runs while nothing else changes.
func (c *call) plan(r registration, ids store.IDs) (v *model.Version, records []model.Record, err error) {
	importing := r.rules.Mode == model.Import
	if r.rules != c.state.Rules(c.subject) || !slices.Equal(r.versions, c.state.Versions(c.subject, model.All)) ||
		!r.ImportsUnchanged() || importing && r.same != c.state.ByID(r.Context, r.id) ||
		!importing && !slices.Equal(r.similar, c.state.Similar(r.Context, r.Text)) {
		return nil, nil, errOutdated
	}
	k, id := model.VersionKey{Subject: c.subject}, r.id
	if importing {
		k.Number = r.number
		err = c.checkImportedID(r)
	} else {
		id, err = c.chooseID(r, ids)
	}
	if err = cmp.Or(err, c.checkRoom(r.Size())); err != nil {
		return nil, nil, err
	}
	v, records, err = c.state.PlanVersion(k, id, r.Content)
	if err == nil && r.number != 0 && r.number != v.Number {
		err = model.InvalidSchema.Errorf("the next version is %d and not %d; leave the version out", v.Number, r.number)
	}
	return v, records, err
}

// chooseID skips the ids that clients resolve in another context when they name the subject without one.
func (c *call) chooseID(r registration, ids store.IDs) (int32, error) {
	if err := r.CheckImportsLive(); err != nil {
		return 0, err
	}
	if r.same != nil && c.state.Shadowed(c.subject, r.same.ID, &r.same.Content) == "" {
		return r.same.ID, nil
	}
	id, err := ids.Next(c.ctx, r.Context)
	for err == nil && c.state.Shadowed(c.subject, id, &r.Content) != "" {
		id, err = c.state.NextID(r.Context, id)
	}
	return id, err
}

// checkImportedID lets an id shadow another only if both are being imported, as when a whole registry is copied.
func (c *call) checkImportedID(r registration) error {
	other := c.state.Shadowed(c.subject, r.id, &r.Content)
	if other == "" || c.state.Rules(other).Mode == model.Import {
		return nil
	}
	return model.NotPermitted.Errorf("subject %q has another schema with id %d, and clients that do not name its context "+
		"would misread its records; if all of them name it, set its mode to IMPORT too during this import", other, r.id)
}
