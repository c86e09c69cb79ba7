package compare

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"weak"

	"gregor/broker/internal/registry/model"
	"gregor/internal/limits/budget"
	"gregor/internal/limits/lru"
	"gregor/internal/schema"
)

const (
	// parserCost is how many times the size of its texts a parser may allocate.
	parserCost = 200
	// freeText is how much text is parsed without the budget, so that small schemas do not wait for large ones.
	freeText = 8 << 10
)

// Comparer holds the parsed schemas. It is safe for concurrent use.
type Comparer struct {
	turns   chan struct{}
	parsing budget.Budget
	// The keys are weak, so that they keep nothing of a state whose leadership has ended.
	parsed *lru.Cache[weak.Pointer[model.Schema], *schema.Schema]
}

// New returns a Comparer that keeps parsed schemas in so many bytes, and gives running parsers as many again.
func New(memory int64) *Comparer {
	return &Comparer{
		turns:   make(chan struct{}, runtime.GOMAXPROCS(0)),
		parsing: budget.Budget{Limit: memory},
		parsed:  lru.New[weak.Pointer[model.Schema], *schema.Schema](memory),
	}
}

// AssertUnused is budget.Budget.AssertUnused.
func (c *Comparer) AssertUnused() { c.parsing.AssertUnused("parsing schemas") }

// inTurn runs one step of work. Between its steps, a long check lets others have their turn.
func (c *Comparer) inTurn(ctx context.Context, work func() error) error {
	select {
	case c.turns <- struct{}{}:
		defer func() { <-c.turns }()
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return work()
}

// Format returns the text of a schema. The format "serialized" is the descriptor of a Protobuf schema, and "resolved" is
// an Avro schema with its references written out.
func (c *Comparer) Format(ctx context.Context, state *model.State, s *model.Schema, format string) (string, error) {
	text := s.Text
	serialized := schema.Type(s.Type) == schema.Protobuf && strings.EqualFold(format, "serialized")
	resolved := schema.Type(s.Type) == schema.Avro && strings.EqualFold(format, "resolved") && len(s.References) > 0
	if !serialized && !resolved {
		return c.textForJava(ctx, state, s)
	}
	err := c.inTurn(ctx, func() error {
		parsed, err := c.parseStored(ctx, state, s)
		if err != nil {
			return err
		}
		if serialized {
			text = parsed.Serialized()
		} else if text, err = parsed.Resolved(); err != nil {
			return model.InvalidSchema.Errorf("schema %d cannot be resolved: %.2000v; leave the format out", s.ID, err)
		}
		return nil
	})
	return text, err
}

// textForJava replaces the spellings that Java refuses in an Avro schema that was imported, or stored by an older release.
func (c *Comparer) textForJava(ctx context.Context, state *model.State, s *model.Schema) (string, error) {
	if schema.Type(s.Type) != schema.Avro || s.WellSpelled.Load() {
		return s.Text, nil
	}
	if len(s.Text) <= freeText && !schema.MisspelledAvro(s.Text) { // most lookups need not wait for a turn
		s.WellSpelled.Store(true)
		return s.Text, nil
	}
	text := s.Text
	err := c.inTurn(ctx, func() error {
		if !schema.MisspelledAvro(text) {
			s.WellSpelled.Store(true)
		} else if parsed, err := c.parseStored(ctx, state, s); err == nil {
			text = parsed.Text()
		}
		return ctx.Err()
	})
	return text, err
}

// NamedAfterRecord reports whether a schema is live in a subject that consists of prefix and the name of its record.
func (c *Comparer) NamedAfterRecord(ctx context.Context, state *model.State, s *model.Schema, prefix string) (named bool) {
	err := c.inTurn(ctx, func() error {
		for _, v := range state.VersionsOf(s, model.Live) {
			name, ok := strings.CutPrefix(v.Subject, prefix)
			if !ok {
				continue
			}
			parsed, err := c.parseStored(ctx, state, s)
			if named = err == nil && parsed.HasRecordName(name); named || err != nil {
				return err
			}
		}
		return nil
	})
	return err == nil && named
}

// parseStored must run in a turn.
func (c *Comparer) parseStored(ctx context.Context, state *model.State, s *model.Schema) (*schema.Schema, error) {
	key := weak.Make(s)
	if parsed, ok := c.parsed.Get(key); ok {
		return parsed, nil
	}
	parser := schema.Parse
	if s.Parses.Load() {
		parser = schema.ParseAgain
	}
	parsed, _, err := c.parse(ctx, state, s.Context, &s.Content, parser)
	if err == nil {
		s.Parses.Store(true)
		c.parsed.Put(key, parsed, int64(parsed.Size()))
	}
	return parsed, err
}

// parse also returns the versions that a schema imports, directly or not.
func (c *Comparer) parse(
	ctx context.Context, state *model.State, schemaContext string, content *model.Content,
	parser func(schema.Type, string, []schema.Reference) (*schema.Schema, error),
) (*schema.Schema, []*model.Version, error) {
	r := resolver{state: state, seen: map[model.Reference]bool{}}
	if err := r.add(schemaContext, content); err != nil {
		return nil, nil, err
	}
	size := len(content.Text)
	for _, imported := range r.texts {
		size += len(imported.Text)
	}
	lease := c.parsing.Lease()
	defer lease.Release()
	if size > freeText && !lease.Grow(ctx, parserCost*int64(size)) {
		return nil, nil, ctx.Err()
	}
	parsed, err := parser(schema.Type(content.Type), content.Text, r.texts)
	switch {
	case errors.Is(err, schema.ErrTooLarge):
		return nil, nil, model.TooLarge.Errorf("%v", err)
	case err != nil:
		return nil, nil, model.InvalidSchema.Errorf("%.2000v", err)
	}
	return parsed, r.versions, nil
}

// resolver collects references, each after those that it needs.
type resolver struct {
	state    *model.State
	seen     map[model.Reference]bool
	versions []*model.Version
	texts    []schema.Reference
}

func (r *resolver) add(schemaContext string, c *model.Content) error {
	for _, ref := range c.References {
		target := ref.Target(schemaContext)
		if ref.Subject = target.Subject; r.seen[ref] {
			continue
		}
		if r.seen[ref] = true; len(r.seen) > schema.MaxReferences {
			return tooManyReferences()
		}
		v, err := r.state.Version(target, model.All)
		if err != nil {
			return missingReference(target)
		}
		if err := r.add(v.Schema.Context, &v.Schema.Content); err != nil {
			return err
		}
		r.versions, r.texts = append(r.versions, v), append(r.texts, schema.Reference{Name: ref.Name, Text: v.Schema.Text})
	}
	return nil
}

func tooManyReferences() error {
	return model.TooLarge.Errorf("the schema has more than %d references, with the indirect ones; merge some",
		schema.MaxReferences)
}

func missingReference(k model.VersionKey) error {
	return model.InvalidSchema.Errorf("the schema references version %d of subject %.300q, which is deleted or does "+
		"not exist; register that first", k.Number, k.Subject)
}
