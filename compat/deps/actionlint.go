package deps

import (
	"context"
	"path/filepath"
)

// Actionlint returns the path of actionlint: from PATH, or conda-forge's build in the cache.
func Actionlint(ctx context.Context) (string, error) {
	bin, err := conda(ctx, []string{"actionlint"}, "actionlint=1.7.12")
	return filepath.Join(bin, "actionlint"), err
}
