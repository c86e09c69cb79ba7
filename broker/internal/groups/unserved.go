package groups

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/group"
	"gregor/broker/internal/grouprecord"
)

// unservedGroup is a group that Kafka has left in the log, of a kind that this broker does not serve. It keeps its id
// from being used by another kind, and its records and offsets from expiring, so that it can go back to Kafka. An
// administrator can change its offsets or delete it.
type unservedGroup struct{ of kind }

func (g unservedGroup) kind() kind                         { return g.of }
func (unservedGroup) state() string                        { return group.Empty.String() }
func (unservedGroup) MemberCount() int                     { return 0 }
func (unservedGroup) Replay(grouprecord.Key, []byte) error { return nil }
func (unservedGroup) Loaded(group.Instant) group.Effects   { return group.Effects{} }
func (unservedGroup) Next() time.Duration                  { return math.MaxInt64 }
func (unservedGroup) Tick(group.Instant) group.Effects     { return group.Effects{} }
func (unservedGroup) TopicsChanged()                       {}

func (unservedGroup) RetentionStart(string, int64) (int64, bool) { return 0, false }
func (unservedGroup) Abandoned() bool                            { return false }

func (unservedGroup) AdmitCommit(_ group.Instant, c *group.Commit, _ bool) *kerr.Error {
	if c.Generation >= 0 {
		return kerr.UnknownMemberID
	}
	return nil
}
