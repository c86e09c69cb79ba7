package log

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
)

// copySetAside copies the files that a recovery has left to the operator. They may have the only copy of some records.
func (m *Move) copySetAside(ctx context.Context) error {
	entries, err := m.log.fs.List(m.log.Dir())
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !slices.Contains([]string{damagedExt, unreplayedExt, ".cut"}, filepath.Ext(e.Name())) {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := m.copyFile(e.Name()); err != nil {
			return fmt.Errorf("copying %s to %s: %w; if you do not need the file, delete it with gregor repair",
				filepath.Join(m.log.Dir(), e.Name()), m.dir, err)
		}
	}
	return nil
}
