package rest

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/compare"
	"gregor/broker/internal/registry/model"
)

// proposal is the schema in a request, and the subject as it was when the request was read.
type proposal struct {
	*compare.Candidate
	// id and number are the id and the version that the request asks for, or 0.
	id, number int32
	asLatest   bool // the request has the version -1
	rules      model.Rules
	versions   []*model.Version // including those that are soft-deleted

	sent         string // the schema before it was parsed
	hidesIndexes bool   // see Candidate.HidesIndexes
}

// propose reads the body. The caller must close the proposal.
func (c *call) propose(subject string) (*proposal, error) {
	var body struct {
		model.Content
		ID      int32 `json:"id"`
		Version int32 `json:"version"`
	}
	if err := c.decode(&body, `{"schemaType":"AVRO","schema":"the schema as a string"}`); err != nil {
		return nil, err
	}
	p := &proposal{
		id: max(0, body.ID), number: max(0, body.Version), asLatest: body.Version == model.Latest,
		rules: c.state.Rules(subject), versions: c.state.Versions(subject, model.All), sent: body.Text,
	}
	completed := c.mayRead(subject) && p.complete(&body.Content)
	var err error
	p.Candidate, err = c.comparer.NewCandidate(c.ctx, c.state, compare.Input{
		Content: body.Content, Context: model.ContextOf(subject), Normalize: p.rules.Normalize || c.flag("normalize"),
		MayImport: c.checkRead,
	})
	if err == nil && p.id == 0 && !completed { // the records of an imported id exist already
		err = p.Suit(c.writer())
		p.hidesIndexes = p.HidesIndexes(subject, c.writer())
	}
	return p, err
}

// latest returns the latest live version in a slice, which is empty if there is none.
func (p *proposal) latest() []*model.Version {
	live := model.Live.Select(p.versions)
	return live[max(0, len(live)-1):]
}

// complete gives the schema of the latest version to a request that has only metadata or rules, and reports that.
func (p *proposal) complete(c *model.Content) bool {
	c.FillDefaults()
	if strings.TrimSpace(c.Text) != "" || c.Metadata == nil && c.RuleSet == nil || p.rules.Mode == model.Import {
		return false
	}
	latest := p.latest()
	if len(latest) == 0 {
		return false
	}
	s := latest[0].Schema
	c.Type, c.Text, c.References = s.Type, s.Text, slices.Clone(s.References)
	return true
}

// find returns the newest of some versions that has the schema, or nil.
func (p *proposal) find(versions []*model.Version) (*model.Version, error) {
	if p.hidesIndexes {
		return p.FindSource(versions)
	}
	if v, err := p.findAsSent(versions); v != nil || err != nil {
		return v, err
	}
	stated := p.StatedVersion()
	return p.findButForVersion(versions, func(v *model.Version) bool {
		return stated == "" || stated == strconv.Itoa(int(v.Number))
	})
}

// findButForVersion searches the versions that match, and ignores the property confluent:version.
func (p *proposal) findButForVersion(versions []*model.Version, match func(*model.Version) bool) (*model.Version, error) {
	sent := p.Metadata
	if sent == nil || p.rules.Mode == model.Import {
		return nil, nil
	}
	versions = slices.DeleteFunc(slices.Clone(versions), func(v *model.Version) bool {
		return !match(v) || !p.SameMetadataButForVersion(&v.Schema.Content)
	})
	p.Metadata = nil // which matches any
	defer func() { p.Metadata = sent }()
	return p.findAsSent(versions)
}

func (p *proposal) findAsSent(versions []*model.Version) (*model.Version, error) {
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

func (c *call) lookUp() (any, error) { return c.show(c.inAnyContext(c.findReadable)) }

// findReadable also searches the versions that the caller may read only as references, as Protobuf serializers need.
func (c *call) findReadable(subject string) (*model.Version, error) {
	versions := c.state.Versions(subject, c.filter())
	if !c.mayRead(subject) {
		if versions = c.referenced(versions); len(versions) == 0 {
			return nil, cmp.Or(c.check(api.Describe, subject), model.NoSubject(subject))
		}
	}
	p, err := c.propose(subject)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	if len(versions) == 0 {
		return nil, model.NoSubject(subject)
	}
	v, err := p.find(versions)
	if v == nil && err == nil && !p.Normalize { // whoever registered it may have asked for normalization
		p.Normalize = true
		v, err = p.find(versions)
	}
	if v == nil && err == nil {
		v, err = p.Substitute(versions, p.rules.Normalize || c.flag("normalize"))
	}
	if v == nil {
		return nil, cmp.Or(err, model.SchemaNotFound.Errorf("Schema not found"))
	}
	p.NoteUse(v)
	return v, c.checkFixedID(v, p.sent)
}

func (c *call) testCompatibility() (any, error) {
	if err := c.check(api.Describe, c.subject); err != nil {
		return nil, err
	}
	p, err := c.propose(c.subject)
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
