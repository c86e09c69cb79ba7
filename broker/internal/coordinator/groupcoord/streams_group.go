package groupcoord

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// streamsGroup is a streams group (KIP-1071) that Kafka has left in the log. This broker does not serve it, but keeps
// its id from being used by another kind, and its records and offsets from expiring, so that it can go back to Kafka.
// An administrator can change its offsets or delete it.
type streamsGroup struct{}

func (streamsGroup) kind() kind                           { return streamsKind }
func (streamsGroup) state() string                        { return group.Empty.String() }
func (streamsGroup) MemberCount() int                     { return 0 }
func (streamsGroup) Replay(grouprecord.Key, []byte) error { return nil }
func (streamsGroup) Loaded(group.Instant) group.Effects   { return group.Effects{} }
func (streamsGroup) Next() time.Duration                  { return math.MaxInt64 }
func (streamsGroup) Tick(group.Instant) group.Effects     { return group.Effects{} }
func (streamsGroup) TopicsChanged()                       {}

func (streamsGroup) RetentionStart(string, int64) (int64, bool) { return 0, false }
func (streamsGroup) Abandoned() bool                            { return false }

func (streamsGroup) AdmitCommit(_ group.Instant, c *group.Commit, _ bool) *kerr.Error {
	if c.Generation >= 0 {
		return kerr.UnknownMemberID
	}
	return nil
}

func (streamsGroup) Status(group.Instant) grouphistory.Status { return grouphistory.Status{} }
