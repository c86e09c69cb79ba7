package compare

import (
	"slices"
	"sync"

	"gregor/broker/internal/registry/model"
	"gregor/internal/schema"
)

// FindReprinted returns the index of the first Avro schema that Java takes for the candidate, or -1. It is for when Find
// has found nothing, since a subject can have several versions that Java cannot tell apart.
func (c *Candidate) FindReprinted(schemas []*model.Schema, inherit bool) (int, error) {
	if schema.Type(c.Type) != schema.Avro {
		return -1, nil
	}
	if err := c.Parse(); err != nil {
		return -1, err
	}
	own := sync.OnceValue(func() (reprint *schema.Reprint) {
		_ = c.comparer.inTurn(c.ctx, func() error { // it fails only with the error of the context
			reprint = c.parsed.Reprint()
			return nil
		})
		return reprint
	})
	return slices.IndexFunc(schemas, func(s *model.Schema) bool {
		content := c.Content
		if len(content.References) == 0 { // a generated class has the referenced types written out
			content.References = s.References
		}
		if !c.fits(content, s, inherit) {
			return false
		}
		stored := c.storedFingerprints(s)
		return stored != nil && stored.Reprint.Matches(own(), c.Normalize)
	}), c.ctx.Err()
}
