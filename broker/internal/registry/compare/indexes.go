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
	// Go counts them where its source file has them, but always sends a text with the maps first.
	Go bool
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

// Disambiguate prints a new schema with placeholders if it spells out map entries above the message of a record.
// JavaScript would misread that text, and Go cannot parse it. A text that printing would change is kept, and reported.
func (c *Candidate) Disambiguate() {
	if c.parsed == nil || !c.fingerprints.Indexes.Ambiguous || !strings.Contains(c.Text, "map_entry") {
		return
	}
	printed := *c
	printed.Text, printed.parsed = c.parsed.Serialized(), nil
	if printed.Parse() == nil && printed.fingerprints.Plain == c.fingerprints.Plain {
		*c = printed
	}
}

// corrects reports whether one of two texts may be the other with its maps moved to end an ambiguity. They need ids of
// their own, although Java takes them for the same.
func (c *Candidate) corrects(stored *model.Fingerprints) bool {
	sent := c.fingerprints.Indexes
	return c.placesMaps && !sent.Ambiguous && !sent.Moved && (stored.Indexes.Ambiguous || stored.Indexes.Moved)
}

// Substitute returns the newest version whose id a client may use that cannot register its own Protobuf schema. Both
// results are nil if no version has the file. Find must have searched the versions.
func (c *Candidate) Substitute(versions []*model.Version, normalize bool) (newest *model.Version, refusal error) {
	if schema.Type(c.Type) != schema.Protobuf || c.fingerprints == nil {
		return nil, nil
	}
	for _, v := range versions {
		content := c.Content
		content.Inherit(&v.Schema.Content)
		stored := v.Schema.Fingerprints.Load()
		if stored == nil || !content.EqualButForText(&v.Schema.Content) {
			continue
		}
		if stored.Indexes.CanStandFor(c.fingerprints.Indexes, normalize) {
			newest, refusal = v, nil
		} else if newest == nil && stored.Indexes.SameFile(c.fingerprints.Indexes) {
			refusal = model.SchemaNotFound.Errorf("Schema not found: version %d has this file, but counts its maps "+
				"differently, so nested messages would be misread; run this client once with auto.register.schemas=true", v.Number)
		}
	}
	return newest, refusal
}

// NoteUse marks the version that the sender gets, if its request shows a risk that the stored text does not.
func (c *Candidate) NoteUse(v *model.Version) {
	if v == nil || c.fingerprints == nil {
		return
	}
	sent, stored := c.fingerprints.Indexes, v.Schema.Fingerprints.Load()
	if sent.Moved || sent.ShiftsRecords() || stored != nil && stored.Indexes.Confuses(sent) {
		v.Schema.SentWithMapsFirst.Store(true)
	}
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

// mayShift spares most schemas the parser: it reports false if every client certainly counts the same indexes.
func mayShift(c *model.Content) bool {
	if schema.Type(c.Type) != schema.Protobuf {
		return false
	}
	fields := c.Text[:max(0, strings.LastIndex(c.Text, "message"))]
	return strings.Contains(fields, "<") || strings.Contains(fields, "group ") || strings.Contains(fields, "map_entry") ||
		strings.Contains(c.Text, "Entry_Placeholder")
}

// Indexes returns how clients count the messages of a schema. It may return the zero value if they all agree.
func (c *Comparer) Indexes(ctx context.Context, state *model.State, s *model.Schema) (indexes schema.Indexes) {
	if !mayShift(&s.Content) {
		return indexes
	}
	_ = c.inTurn(ctx, func() error { // a schema that does not parse has no indexes
		// The cache is left to the schemas that clients use.
		parsed, _, err := c.parse(ctx, state, s.Context, &s.Content, schema.Parse)
		if err == nil {
			indexes = parsed.Indexes()
		}
		return err
	})
	return indexes
}
