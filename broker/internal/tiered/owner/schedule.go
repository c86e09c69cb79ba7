package owner

import (
	"time"

	"gregor/internal/config"
)

// schedule says how often a Guard reads and writes its objects.
type schedule struct {
	// A successful check counts for idleAge while nothing uses the store, for strictAge before an object is deleted or
	// called missing or a segment is completed, and otherwise for writeAge.
	idleAge, writeAge, strictAge time.Duration
	// The generation stays the same for at least busyRaise while segments change, and for quietRaise otherwise. That is
	// how long a snapshot of a running cluster can pass for that cluster.
	busyRaise, quietRaise time.Duration
	// objection is how long a node leaves an original that still runs to notice it.
	objection time.Duration
}

// scheduleFor saves requests and object versions in a bucket, where they cost money. A folder is checked around every
// call, because it can be unmounted at any time.
func scheduleFor(location config.Store) schedule {
	if location.Dir != "" {
		return schedule{quietRaise: 30 * time.Second, objection: 3 * tick}
	}
	return schedule{
		idleAge: 65 * time.Second, writeAge: 15 * time.Second, strictAge: time.Second,
		busyRaise: 2 * time.Minute, quietRaise: 5 * time.Minute, objection: 90 * time.Second,
	}
}

// silence is how long a cluster that runs can leave the generation unchanged, with a margin.
func (s schedule) silence() time.Duration { return s.quietRaise + 2*time.Minute }
