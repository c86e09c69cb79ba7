//go:build !invariants

package invariants

// Enabled reports whether this build checks its assertions.
const Enabled = false
