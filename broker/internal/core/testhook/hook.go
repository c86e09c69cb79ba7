package testhook

// Hook is called during the start with a pointer to each part. It may replace the part. A nil Hook does nothing.
type Hook func(pointer any)

// Visit calls the hook with each pointer.
func (h Hook) Visit(pointers ...any) {
	if h == nil {
		return
	}
	for _, p := range pointers {
		h(p)
	}
}

// Kill stops a broker as kill -9 would: nothing is synced, checkpointed or marked clean.
type Kill func() error

// Halt does what a node of a cluster does when its copy of the metadata has failed.
type Halt func(cause error)
