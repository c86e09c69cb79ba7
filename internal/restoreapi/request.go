package restoreapi

import "context"

// Request asks for a restore from the bucket that the settings name.
type Request struct {
	// Force takes the bucket from a cluster that may still run.
	Force bool
	// AcceptMissing goes on although segments are missing from the bucket.
	AcceptMissing bool
	// IgnoreLogStart also restores the records below the log starts of the backup.
	IgnoreLogStart bool
	// NoRetention turns off the retention of all tiered topics.
	NoRetention bool
	// NodeIDs are those of the new cluster. Without them, the nodes are numbered from 1.
	NodeIDs []int32
	// Progress is told how much of a step is done, one call at a time. A step that succeeds ends with done == total.
	Progress func(step string, done, total int)
}

type key struct{}

// With returns a context that carries r.
func With(ctx context.Context, r Request) context.Context { return context.WithValue(ctx, key{}, r) }

// From returns the request that ctx carries.
func From(ctx context.Context) (r Request, ok bool) {
	r, ok = ctx.Value(key{}).(Request)
	return r, ok
}
