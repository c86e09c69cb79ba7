package deps

import "context"

// Wine returns the path of wine. Only long tests need it, so they install it themselves.
func Wine(ctx context.Context) (string, error) { return system(ctx, "wine", "wine") }
