package compare

import (
	"context"
	"strings"

	"gregor/broker/internal/registry/model"
	"gregor/internal/schema"
)

// Writer tells how the sender of a Protobuf schema numbers nested messages in its records.
type Writer struct {
	// JavaScript never counts the entries of maps.
	JavaScript bool
	// Normalizes is set by the request's own parameter. Java then sends the entries, but does not count them.
	Normalizes bool
}

// Suit replaces a Protobuf schema with one whose indexes are those of the writer's records.
func (c *Candidate) Suit(w Writer) error {
	if schema.Type(c.Type) != schema.Protobuf {
		return nil
	}
	writesEntries := strings.Contains(c.Text, "map_entry")
	c.placesMaps = !w.Normalizes && !writesEntries && strings.Contains(c.Text, "{")
	skipsEntries := w.JavaScript || w.Normalizes && writesEntries
	if !skipsEntries || c.Parse() != nil { // a text that does not parse may still equal a stored one
		return nil
	}
	text, err := c.parsed.EntriesLast()
	if text == "" || err != nil {
		return err
	}
	c.Text, c.parsed = text, nil
	return c.Parse()
}

// corrects reports whether the candidate may be a stored schema with its maps moved to end an ambiguity. That needs an id
// of its own, although Java takes both texts for the same.
func (c *Candidate) corrects(stored *model.Fingerprints) bool {
	return c.placesMaps && stored.Indexes.Ambiguous && !c.fingerprints.Indexes.Ambiguous
}

// Substitute returns the newest version whose id a client may use that cannot register its own Protobuf schema, or nil.
// Find must have searched the versions.
func (c *Candidate) Substitute(versions []*model.Version, normalize bool) (newest *model.Version) {
	if schema.Type(c.Type) != schema.Protobuf || c.fingerprints == nil {
		return nil
	}
	for _, v := range versions {
		content := c.Content
		content.Inherit(&v.Schema.Content)
		stored := v.Schema.Fingerprints.Load()
		if stored != nil && content.EqualButForText(&v.Schema.Content) &&
			stored.Indexes.CanStandFor(c.fingerprints.Indexes, normalize) {
			newest = v
		}
	}
	return newest
}

// Padded returns the descriptor of a Protobuf schema for JavaScript.
func (c *Comparer) Padded(ctx context.Context, state *model.State, s *model.Schema) (text string, err error) {
	err = c.inTurn(ctx, func() error {
		parsed, err := c.parseStored(ctx, state, s)
		if err == nil {
			text, err = parsed.Padded()
		}
		return err
	})
	return text, err
}

// Ambiguous reports whether clients read different indexes from a Protobuf schema. Most schemas need no parser for that.
func (c *Comparer) Ambiguous(ctx context.Context, state *model.State, s *model.Schema) (ambiguous bool) {
	fields := s.Text[:max(0, strings.LastIndex(s.Text, "message"))]
	if !strings.Contains(fields, "<") && !strings.Contains(fields, "group ") {
		return false
	}
	err := c.inTurn(ctx, func() error {
		// The cache is left to the schemas that clients use.
		parsed, _, err := c.parse(ctx, state, s.Context, &s.Content)
		ambiguous = err == nil && parsed.Indexes().Ambiguous
		return err
	})
	return err == nil && ambiguous
}
