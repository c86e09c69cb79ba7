package checkscope

import "context"

type key struct{}

// OnlyFiles returns a context for a check that reads the settings and the files that they name. It opens no data
// directory, connects only to the remote store, and reports only what a start would refuse or log.
func OnlyFiles(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// IsOnlyFiles reports whether ctx comes from OnlyFiles.
func IsOnlyFiles(ctx context.Context) bool { return ctx.Value(key{}) != nil }
