package group

import (
	"context"
	"fmt"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
)

// Reader is a group of any type, with the topics in which it has members or offsets.
type Reader struct {
	Name    string
	IsShare bool
	Members int
	Topics  []string
}

// Readers returns all groups that the user may list. It fails unless every one of them can be described.
func Readers(ctx context.Context, s *admin.Session) (readers []Reader, err error) {
	if err := inventory.CheckCoordinators(ctx, s, inventory.GroupLog); err != nil {
		return nil, err
	}
	groups, err := load(ctx, s, nil)
	for _, g := range groups {
		if g.err != nil {
			return nil, fmt.Errorf("group %q: %w", g.Name, g.err)
		}
		readers = append(readers, Reader{g.Name, g.Type == shareType, len(g.Members), g.Topics})
	}
	return readers, err
}
