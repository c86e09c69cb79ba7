package deps

import (
	"context"
	"path/filepath"
)

// SeaweedFS returns the path of weed, which is an S3 server: from PATH, or conda-forge's build in the cache.
func SeaweedFS(ctx context.Context) (string, error) {
	bin, err := conda(ctx, []string{"weed"}, "seaweedfs=4.18")
	return filepath.Join(bin, "weed"), err
}
