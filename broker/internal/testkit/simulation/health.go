package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"time"

	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/readertest"
)

// locksQuietTime is longer than the locks of any drawn queue.
const locksQuietTime = 45 * time.Second

// question asks the next node what a command of gregor would.
func (r *drawnRun) question(name string, subject, answer any) error {
	body, err := json.Marshal(subject)
	if err != nil {
		return err
	}
	node := r.admin.anyNode()
	req := &protocol.QuestionRequest{Name: name, Body: body}
	resp, err := ask[*protocol.QuestionResponse](r.ctx, r.admin, node, auditTimeout, req)
	if err != nil {
		return err
	}
	return errors.Join(refusal(node, resp.ErrorCode), json.Unmarshal(resp.Body, answer))
}

// problems returns what health reports for the cluster.
func (r *drawnRun) problems() (problem.List, error) {
	var problems problem.List
	err := r.question(string(protocol.ClusterProblems), problem.Scope{All: true}, &problems)
	return problems, err
}

// reopenDrained lets automatic moves use the brokers that the operator has emptied, if health asks for that.
func (r *drawnRun) reopenDrained() {
	problems, _ := r.problems() // the caller tries again
	var order protocol.MoveOrder
	for _, p := range problems {
		for _, n := range r.nodes {
			if regexp.MustCompile(fmt.Sprintf(`cluster maintenance[ \d]* %d\b[ \d]* --end`, n.id)).MatchString(p.String()) {
				order.End = append(order.End, n.id)
			}
		}
	}
	if order.End == nil {
		return
	}
	r.journal.printf("let automatic moves use the brokers %v", order.End)
	body, err := json.Marshal(order)
	r.check(err)
	req := &protocol.QuestionRequest{Name: string(protocol.OrderMoves), Body: body}
	attempt(r, r.runningNode(), req, func(resp *protocol.QuestionResponse) int16 { return resp.ErrorCode })
}

// checkHealth requires that every problem of the cluster follows from the draw, or from what has happened in the run.
func (r *drawnRun) checkHealth() error {
	problems, err := r.problems()
	if err != nil {
		return err
	}
	for _, p := range problems {
		if !r.explains(p) {
			err = errors.Join(err, fmt.Errorf("health reports %s: %s", p.Kind.Name, p))
		}
	}
	if err != nil && r.isFull() {
		r.awaitRepair() // the writers have filled a disk again
	}
	return err
}

// explains reports whether a problem has a cause in this run.
func (r *drawnRun) explains(p problem.Problem) bool {
	hasCause := problemCauses()[p.Kind]
	return p.Kind.Impact == problem.Note || r.journal.excuses(excuseOfProblem(p.Kind), hasCause != nil && hasCause(r, p))
}

func excuseOfProblem(kind problem.Kind) excuse { return excuse("problem: " + kind.Name) }

// problemCauses says for each kind of problem when a cluster that is whole may still have it.
func problemCauses() map[problem.Kind]func(*drawnRun, problem.Problem) bool {
	judgesTheSetup := func(*drawnRun, problem.Problem) bool { return true }
	lacksRoom := func(r *drawnRun, _ problem.Problem) bool { return r.draw.isTight() }
	nodeHasHad := func(causes cause) func(*drawnRun, problem.Problem) bool {
		return func(r *drawnRun, p problem.Problem) bool { return r.incidents.ever(causes, "node"+p.Subject.Name) }
	}
	followsALoss := func(r *drawnRun, p problem.Problem) bool {
		return nodeHasHad(byDamage)(r, p) || slices.ContainsFunc(slices.Concat(r.live, r.deleted), (*drawnTopic).hasHadSetback)
	}
	return map[problem.Kind]func(*drawnRun, problem.Problem) bool{
		problem.FewReplicas: judgesTheSetup, problem.NoSpareReplica: judgesTheSetup,
		problem.DependsOnNode: judgesTheSetup, problem.DependsOnRack: judgesTheSetup,
		// awaitWork judges whether the work would fit.
		problem.DiskSpace: lacksRoom, problem.CompactionStalled: lacksRoom, problem.RetentionStalled: lacksRoom,
		problem.JobStalled:      lacksRoom,
		problem.RepairedSegment: nodeHasHad(byDamage), problem.MovedReplicasKept: nodeHasHad(byCrash),
		problem.RecordsSetAside: followsALoss, problem.MissingOffsets: followsALoss,
		problem.UnreadDeleted: (*drawnRun).mayLoseUnread, problem.UnreadExpiring: (*drawnRun).mayLoseUnread,
		// Health reports this for ten minutes. It began with a warning, which has needed an outage as its cause.
		problem.QueueLocksExpire: (*drawnRun).haveLocksStoppedExpiring,
		problem.FutureTimestamp:  func(r *drawnRun, _ problem.Problem) bool { return r.incidents.ever(byClock, "") },
		problem.RecordsLost: func(r *drawnRun, p problem.Problem) bool {
			isRecovered := r.draw.disaster == lostMajority && r.incidents.ever(byDisaster, "") // which concerns every topic
			return isRecovered || slices.ContainsFunc(r.live, func(t *drawnTopic) bool {
				return p.Subject == problem.Topic(t.name) && t.hasHadSetback()
			})
		},
		// This is also how a leader reports that the store has records which its log has lost.
		problem.RemoteCopyFailing: func(r *drawnRun, _ problem.Problem) bool {
			return slices.ContainsFunc(r.live, func(t *drawnTopic) bool { return t.allowed.tiered && t.hasHadSetback() })
		},
		// Health reports these two for five minutes. The warnings and the writers judge each refusal.
		problem.ClientsRefused: func(r *drawnRun, _ problem.Problem) bool {
			_, hasRefused := r.refusals.Load("commit_too_large")
			return hasRefused && r.hasTinySegments()
		},
		problem.WritesRefused: func(r *drawnRun, p problem.Problem) bool { return r.hasLoweredSegments(p.Subject.Name) },
		// The group of the readers commits made-up offsets, at a pace of its own.
		problem.GroupSlow:        func(_ *drawnRun, p problem.Problem) bool { return p.Subject == problem.Group(readertest.Group) },
		problem.GroupRebalancing: func(r *drawnRun, _ problem.Problem) bool { return !r.isCalm() },
	}
}

// mayLoseUnread reports whether the topic of a group can delete records.
func (r *drawnRun) mayLoseUnread(p problem.Problem) bool {
	c, isDrawn := r.consumersByID.Load(p.Subject.Name)
	if !isDrawn {
		return true // the topics of the readers and of the application have a short retention
	}
	return c.(*consumer).topic.allowed.deletes(time.Now().Add(-time.Hour), math.MaxInt32) ||
		r.wasTrimmed(c.(*consumer).topic.name)
}

// haveLocksStoppedExpiring reports whether a problem has had the same count of expired locks for longer than any lock.
func (r *drawnRun) haveLocksStoppedExpiring(p problem.Problem) bool {
	if r.expiredLocks == nil {
		r.expiredLocks = map[string]time.Time{}
	}
	if _, seen := r.expiredLocks[p.Cause]; !seen {
		r.expiredLocks[p.Cause] = time.Now()
	}
	return time.Since(r.expiredLocks[p.Cause]) > locksQuietTime
}
