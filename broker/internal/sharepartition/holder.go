package sharepartition

import (
	"time"

	"gregor/broker/internal/sharestate"
)

// LockDeadline returns when the newest lock of a member expires. It reports false if there is nothing to acknowledge.
func (p *Partition) LockDeadline(member string) (deadline time.Duration, ok bool) {
	for i := range p.spans.list {
		if s := &p.spans.list[i]; s.state == sharestate.Acquired && s.write == 0 && s.owner == member {
			deadline, ok = max(deadline, s.deadline), true
		}
	}
	return deadline, ok
}
