package rest

import (
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/compare"
	"gregor/broker/internal/registry/model"
	"gregor/internal/registryapi"
)

// proposal is the schema in a request, and the subject as it was when the request was read.
type proposal struct {
	*compare.Candidate
	// id and number are the id and the version that the request asks for, or 0.
	id, number int32
	rules      model.Rules
	versions   []*model.Version // including those that are soft-deleted
}

// propose reads the body. The caller must close the proposal.
func (c *call) propose() (*proposal, error) {
	var body struct {
		model.Content
		ID      int32 `json:"id"`
		Version int32 `json:"version"`
	}
	if err := c.decode(&body, `{"schemaType":"AVRO","schema":"the schema as a string"}`); err != nil {
		return nil, err
	}
	p := &proposal{
		id: max(0, body.ID), number: max(0, body.Version),
		rules: c.state.Rules(c.subject), versions: c.state.Versions(c.subject, model.All),
	}
	var err error
	p.Candidate, err = c.comparer.NewCandidate(c.ctx, c.state, compare.Input{
		Content: body.Content, Context: model.ContextOf(c.subject), Normalize: p.rules.Normalize || c.flag("normalize"),
		MayImport: func(subject string) error { return c.check(api.Describe, subject) },
	})
	if err == nil && p.id == 0 { // the records of an imported id exist already
		err = p.Suit(compare.Writer{JavaScript: c.flag(registryapi.FromJavaScript), Normalizes: c.flag("normalize")})
	}
	return p, err
}

// find returns the newest of some versions that has the schema, or nil.
func (p *proposal) find(versions []*model.Version) (*model.Version, error) {
	var schemas []*model.Schema
	for _, v := range slices.Backward(versions) {
		schemas = append(schemas, v.Schema)
	}
	i, err := p.Find(schemas, p.rules.Mode != model.Import)
	if i < 0 && err == nil {
		i, err = p.FindReprinted(schemas, p.rules.Mode != model.Import)
	}
	if i < 0 {
		return nil, err
	}
	return versions[len(versions)-1-i], nil
}

func (c *call) lookUp() (any, error) { return c.show(c.findVersion()) }

func (c *call) findVersion() (*model.Version, error) {
	if err := c.check(api.Describe, c.subject); err != nil {
		return nil, err
	}
	p, err := c.propose()
	if err != nil {
		return nil, err
	}
	defer p.Close()
	versions := c.filter().Select(p.versions)
	if len(versions) == 0 {
		return nil, model.NoSubject(c.subject)
	}
	v, err := p.find(versions)
	if v == nil && err == nil && !p.Normalize { // whoever registered it may have asked for normalization
		p.Normalize = true
		v, err = p.find(versions)
	}
	if v == nil && err == nil {
		v = p.Substitute(versions, p.rules.Normalize || c.flag("normalize"))
	}
	if v == nil && err == nil {
		err = model.SchemaNotFound.Errorf("Schema not found")
	}
	return v, err
}

func (c *call) testCompatibility() (any, error) {
	if err := c.check(api.Describe, c.subject); err != nil {
		return nil, err
	}
	p, err := c.propose()
	if err != nil {
		return nil, err
	}
	defer p.Close()
	against := p.rules.Level.Among(model.Live.Select(p.versions))
	if c.number != "" {
		k, err := c.versionKey()
		if err != nil {
			return nil, err
		}
		if v, err := c.state.Version(k, model.Live); err == nil {
			against = []*model.Version{v}
		} else if k.Number != model.Latest { // any schema can be the first of its subject
			return nil, model.VersionNotFound.Errorf("Version %d not found.", k.Number)
		}
	}
	problems, err := p.Problems(against, p.rules)
	body := map[string]any{"is_compatible": len(problems) == 0}
	if c.flag("verbose") {
		body["messages"] = problems
	}
	return body, err
}
