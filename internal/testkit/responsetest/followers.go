package responsetest

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxFollowerErrorTime is how long a follower may keep a consumer from records that the leader would send. It allows
// for a change that has reached the leader, but not the follower.
const maxFollowerErrorTime = 2 * spreadTime

// errorRun is the same error in all responses of a follower to one connection, at one offset and under one leader.
type errorRun struct {
	code          int16
	offset, epoch int64
	began, last   time.Time
}

// checkFollowerError measures for how long a follower gives a consumer with a rack an error that the leader does not
// give to anyone. Only such a consumer was sent to the follower, and so has a reason to stay.
func (c *Checker) checkFollowerError(f *fetched) {
	p, code, runs := f.partition, f.got.ErrorCode, f.conn.errorRuns
	// A node that is separated may not know who leads.
	separated := f.horizon.tick != f.sent
	if f.conn.node == p.leader && !separated {
		p.leaderAnswers[code] = f.sentAt
	}
	sentToFollower := f.conn.node != p.leader && f.req.(*kmsg.FetchRequest).Rack != ""
	// A partition without a known leader may be one that keeps no history, and must not be remembered here.
	if !sentToFollower || separated || p.leader == none || !keepsClient(code) {
		delete(runs, p)
		return
	}
	run, epoch := runs[p], p.epoch.before(c.now)
	same := run.code == code && run.offset == f.asked.FetchOffset && run.epoch == epoch
	if !same || f.sentAt.Sub(run.last) > maxFollowerErrorTime {
		run = errorRun{code: code, offset: f.asked.FetchOffset, epoch: epoch, began: f.sentAt}
	}
	run.last = f.sentAt
	runs[p] = run
	if p.leaderContradicts(run) {
		c.breach(FollowerServes, f.tell("the error has been %s for %v, but not on node %d, the leader",
			kerr.TypedErrorForCode(code).Message, run.last.Sub(run.began), p.leader))
		delete(runs, p)
	}
}

// keepsClient reports whether some client repeats its fetch on the same follower after a response with the code.
func keepsClient(code int16) bool {
	switch code {
	case 0:
		return false
	case kerr.OffsetOutOfRange.Code: // clients reset, or ask the leader
		return false
	case kerr.FencedLeaderEpoch.Code: // the client's metadata is old, and the leader would say the same
		return false
	}
	return true
}

// leaderContradicts reports whether the leader has answered late in a run of errors, and never with that error.
func (p *partition) leaderContradicts(run errorRun) bool {
	if !p.leaderAnswers[run.code].Before(run.began) {
		return false
	}
	for _, at := range p.leaderAnswers {
		if at.Sub(run.began) > maxFollowerErrorTime {
			return true
		}
	}
	return false
}
