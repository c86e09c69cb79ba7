package compare

import (
	"context"
	"strings"

	"gregor/broker/internal/registry/model"
)

// Serializers other than Java's take message indexes from the file that they were built from. This file handles the
// requests in which they do not show that file, on the assumption that it is the one that was registered.

const moveMaps = "move the maps below the nested messages, build the producers from that file, and then register it " +
	"with gregor schema create"

// isImport reports whether a subject has the name that serializers give an imported file, whose id no record carries.
func isImport(subject string) bool { return strings.HasSuffix(subject, ".proto") }

// CheckWriter refuses a version whose indexes are not those that a writer finds in its own file.
func (c *Comparer) CheckWriter(ctx context.Context, state *model.State, v *model.Version, w Writer) error {
	if isImport(v.Subject) || !mayShift(&v.Schema.Content) {
		return nil
	}
	stored := c.fingerprints(ctx, state, v.Schema)
	if stored == nil || stored.Indexes.Suits(!w.JavaScript) {
		return ctx.Err()
	}
	return model.InvalidSchema.Errorf("version %d of subject %q comes from a file with a map or a group above a nested "+
		"message, so this client would write that message with a wrong index; %s (to only read the version, ask for its number)",
		v.Number, v.Subject, moveMaps)
}

// HidesIndexes reports whether the indexes of a writer's records cannot be told from the text that it has sent.
func (c *Candidate) HidesIndexes(subject string, w Writer) bool {
	return w.Go && !isImport(subject) && mayShift(&c.Content) && c.Parse() == nil && !c.fingerprints.Indexes.Suits(true)
}

// FindSource returns the newest version that shows the indexes which the candidate hides. It fails if there is none.
func (c *Candidate) FindSource(versions []*model.Version) (*model.Version, error) {
	var newest *model.Version
	for _, v := range versions {
		if !c.fits(c.Content, v.Schema, true) {
			continue
		}
		stored := c.storedFingerprints(v.Schema)
		if stored == nil || !stored.Indexes.SameFile(c.fingerprints.Indexes) || !stored.Indexes.Suits(true) {
			continue
		}
		if newest != nil && stored.Normalized != c.storedFingerprints(newest.Schema).Normalized {
			return nil, model.InvalidSchema.Errorf("versions %d and %d have the maps of this file in different places, and Go "+
				"does not tell which it was built from; delete the other one, but not permanently", newest.Number, v.Number)
		}
		newest = v
	}
	if err := c.ctx.Err(); err != nil {
		return nil, err
	}
	if newest == nil {
		return nil, model.InvalidSchema.Errorf("the schema has a map or a group beside a nested message, and Go does not "+
			"tell their order, so that message could be read as another; %s", moveMaps)
	}
	return newest, nil
}
