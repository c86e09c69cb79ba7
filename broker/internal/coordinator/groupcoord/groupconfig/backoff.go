package groupconfig

import (
	"strconv"
	"strings"
	"time"

	"gregor/internal/config"
)

// Backoff says how long a record that a share group has released waits before it is delivered again.
type Backoff struct {
	Initial time.Duration // gregor.share.backoff.ms; zero for none
	Max     time.Duration // gregor.share.backoff.max.ms
}

func readBackoff(own map[string]string) Backoff {
	// A value that another tool has stored may be invalid. It is ignored, as for the other keys.
	read := func(key string) time.Duration {
		ms, err := strconv.ParseInt(strings.TrimSpace(own[key]), 10, 64)
		if err != nil || ms < 0 || ms > time.Hour.Milliseconds() {
			return 0
		}
		return time.Duration(ms) * time.Millisecond
	}
	return Backoff{read("gregor.share.backoff.ms"), read("gregor.share.backoff.max.ms")}
}

// ShareAndBackoff is Share with the group's back-off.
func (s *Source) ShareAndBackoff(groupID string) (*config.ShareGroup, Backoff) {
	g := s.find(groupID)
	return &g.share, g.backoff
}
