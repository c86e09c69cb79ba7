package testhook

import "context"

type key struct{}

// With returns a context whose hook is called with a pointer to each part. The hook may replace the part.
func With(ctx context.Context, hook func(pointer any)) context.Context {
	return context.WithValue(ctx, key{}, hook)
}

// Visit passes pointers to parts to the hook of ctx, if there is one.
func Visit(ctx context.Context, pointers ...any) {
	if hook, ok := ctx.Value(key{}).(func(any)); ok {
		for _, p := range pointers {
			hook(p)
		}
	}
}

// Kill stops a broker as kill -9 would: nothing is synced, checkpointed or marked clean.
type Kill func() error

// Halt does what a node of a cluster does when its copy of the metadata has failed.
type Halt func(cause error)
