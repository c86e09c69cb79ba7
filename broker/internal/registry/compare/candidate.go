package compare

import (
	"cmp"
	"context"
	"slices"

	"gregor/broker/internal/registry/model"
	"gregor/internal/schema"
)

// maxExtras limits the metadata, the rules and the list of references of a schema together.
const maxExtras = 256 << 10

// Input is a schema as a request has it.
type Input struct {
	model.Content
	Context   string
	Normalize bool
	// MayImport returns why the sender may not read a version. That right covers what the version references.
	MayImport func(model.VersionKey) error
}

// Candidate is a schema that is compared with stored ones during one request.
type Candidate struct {
	Input
	ctx      context.Context
	comparer *Comparer
	state    *model.State
	// placesMaps says that the author of a .proto file has chosen where its maps are.
	placesMaps bool

	// These are set by Parse.
	parsed       *schema.Schema
	fingerprints *model.Fingerprints
	imports      []*model.Version
}

// NewCandidate makes the checks that need no parser, and gives a number to each reference to a latest version.
func (c *Comparer) NewCandidate(ctx context.Context, state *model.State, in Input) (*Candidate, error) {
	in.FillDefaults()
	switch extras := in.Size() - len(in.Text); {
	case in.Text == "":
		return nil, model.InvalidSchema.Errorf(`the schema is empty; send it as a string in the field "schema"`)
	case len(in.References) > schema.MaxReferences:
		return nil, tooManyReferences()
	case extras > maxExtras:
		return nil, model.TooLarge.Errorf("metadata, ruleSet and references have %d bytes; the limit is %d", extras, maxExtras)
	}
	for i, ref := range in.References {
		target := ref.Target(in.Context)
		if ref.Name == "" || ref.Subject == "" {
			return nil, model.InvalidSchema.Errorf("reference %d needs a name, a subject and a version", i+1)
		}
		if err := cmp.Or(ctx.Err(), in.MayImport(target)); err != nil {
			return nil, err
		}
		if ref.Version == model.Latest {
			v, err := state.Version(target, model.Live)
			if err != nil {
				return nil, missingReference(target)
			}
			in.References[i].Version = v.Number
		}
	}
	return &Candidate{Input: in, ctx: ctx, comparer: c, state: state}, in.CheckContract()
}

// Parse checks the schema, unless that is done. It turns a Protobuf descriptor into text.
func (c *Candidate) Parse() error {
	if c.parsed != nil {
		return nil
	}
	return c.comparer.inTurn(c.ctx, func() (err error) {
		c.parsed, c.imports, err = c.comparer.parse(c.ctx, c.state, c.Context, &c.Content, schema.Parse)
		if err == nil {
			c.Text, c.fingerprints = c.parsed.Text(), fingerprintsOf(c.parsed)
		}
		return err
	})
}

// Close lets go of the parsed schema, which a change that waits for its commit does not need.
func (c *Candidate) Close() { c.parsed = nil }

// Find returns the index of the first schema with the same text, else of the first with the same meaning, else -1.
// With inherit, a candidate without metadata or rules matches any.
func (c *Candidate) Find(schemas []*model.Schema, inherit bool) (int, error) {
	fits := func(s *model.Schema) bool { return c.fits(c.Content, s, inherit) }
	sameText := func(s *model.Schema) bool { return s.Text == c.Text && fits(s) }
	if i := slices.IndexFunc(schemas, sameText); i >= 0 {
		return i, nil
	}
	if err := c.Parse(); err != nil {
		return -1, err
	}
	if i := slices.IndexFunc(schemas, sameText); i >= 0 {
		return i, nil
	}
	if i := slices.IndexFunc(schemas, func(s *model.Schema) bool { return fits(s) && c.means(s) }); i >= 0 {
		return i, nil
	}
	return -1, c.ctx.Err()
}

// fits compares all but the texts.
func (c *Candidate) fits(content model.Content, s *model.Schema, inherit bool) bool {
	if inherit {
		content.Inherit(&s.Content)
	}
	return c.ctx.Err() == nil && content.EqualButForText(&s.Content)
}

func (c *Candidate) storedFingerprints(s *model.Schema) *model.Fingerprints {
	return c.comparer.fingerprints(c.ctx, c.state, s)
}

// fingerprints returns nil if s does not parse or the request has ended.
func (c *Comparer) fingerprints(ctx context.Context, state *model.State, s *model.Schema) *model.Fingerprints {
	if s.Fingerprints.Load() == nil {
		_ = c.inTurn(ctx, func() error {
			parsed, err := c.parseStored(ctx, state, s)
			if err == nil {
				fingerprints := fingerprintsOf(parsed)
				fingerprints.Reprint = parsed.Reprint()
				s.Fingerprints.Store(fingerprints)
			}
			return err
		})
	}
	return s.Fingerprints.Load()
}

// means reports whether the texts mean the same. A stored schema that does not parse equals only its own text.
func (c *Candidate) means(s *model.Schema) bool {
	stored := c.storedFingerprints(s)
	if stored == nil || c.corrects(stored) {
		return false
	}
	// Karapace sorts the keys of a JSON schema before it stores it, and its clients go on sending their own order.
	if c.Normalize || c.Type == string(schema.JSON) && stored.Plain == stored.Normalized {
		return stored.Normalized == c.fingerprints.Normalized
	}
	return stored.Plain == c.fingerprints.Plain
}

func fingerprintsOf(s *schema.Schema) *model.Fingerprints {
	return &model.Fingerprints{Plain: s.Fingerprint(false), Normalized: s.Fingerprint(true), Indexes: s.Indexes()}
}

// ImportsUnchanged reports whether the referenced versions are as Parse has found them.
func (c *Candidate) ImportsUnchanged() bool {
	return !slices.ContainsFunc(c.imports, func(v *model.Version) bool {
		current, _ := c.state.Version(v.VersionKey, model.All)
		return current != v
	})
}

// CheckImportsLive refuses a reference to a version that is soft-deleted.
func (c *Candidate) CheckImportsLive() error {
	if i := slices.IndexFunc(c.imports, model.OnlyDeleted.Passes); i >= 0 {
		return missingReference(c.imports[i].VersionKey)
	}
	return nil
}
