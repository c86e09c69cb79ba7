package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/readertest"
)

// waitsForRoom is how a broker says that a job does not fit on a disk.
const waitsForRoom = "waits for room"

// tooLargeForSegment is how health says that a batch exceeds segment.bytes.
const tooLargeForSegment = "a batch is larger than a segment"

// locksQuietTime is longer than the locks of any drawn queue.
const locksQuietTime = 45 * time.Second

// problems returns what health reports for the cluster.
func (r *drawnRun) problems() (problem.List, error) {
	scope, err := json.Marshal(problem.Scope{All: true})
	if err != nil {
		return nil, err
	}
	node := r.admin.anyNode()
	req := &protocol.QuestionRequest{Name: string(protocol.ClusterProblems), Body: scope}
	resp, err := ask[*protocol.QuestionResponse](r.ctx, r.admin, node, auditTimeout, req)
	if err != nil {
		return nil, err
	}
	var problems problem.List
	err = errors.Join(refusal(node, resp.ErrorCode), json.Unmarshal(resp.Body, &problems))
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

// checkLossReported requires that health tells of the records that a topic has lost.
func (r *drawnRun) checkLossReported(topic string) error {
	problems, err := r.problems()
	if err != nil {
		return err
	}
	for _, p := range problems {
		if p.Kind == problem.RecordsLost && p.Subject == problem.Topic(topic) {
			return nil
		}
	}
	return fmt.Errorf("%s has lost records, and health does not report %s for it", topic, problem.RecordsLost.Name)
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
	return err
}

func (r *drawnRun) explains(p problem.Problem) bool {
	switch p.Kind {
	case problem.FewReplicas, problem.NoSpareReplica, problem.DependsOnNode, problem.DependsOnRack:
		return true // these judge the setup
	case problem.DiskSpace:
		return r.draw.isTight()
	case problem.FutureTimestamp:
		return cause(r.causes.Load())&byClock != 0
	case problem.RepairedSegment:
		return cause(r.causes.Load())&byDamage != 0
	case problem.RecordsSetAside:
		return r.everMayGoBack || cause(r.causes.Load())&byDamage != 0
	case problem.MovedReplicasKept:
		// The node's warning has needed a cause.
		if _, hasWarned := r.keepsMoved.Load("node" + p.Subject.Name); hasWarned {
			return true
		}
	case problem.RecordsLost, problem.MissingOffsets:
		return r.everMayGoBack
	case problem.RemoteCopyFailing:
		// This is also how a leader reports that the store has records which its log has lost.
		if slices.ContainsFunc(r.live, func(t *drawnTopic) bool { return t.allowed.tiered && t.allowed.hasBeenAtRisk() }) {
			return true
		}
	case problem.ClientsRefused:
		if r.hasTinySegments() && strings.Contains(p.Cause, "a commit or its metadata is too large") {
			return true
		}
	case problem.WritesRefused:
		// Health reports this for five minutes after the operator has lowered segment.bytes below a batch on its way.
		// The topic's writers judge each such refusal.
		isDrawn := slices.ContainsFunc(r.live, func(t *drawnTopic) bool { return p.Subject == problem.Topic(t.name) })
		if isDrawn && strings.Contains(p.Cause, tooLargeForSegment) {
			return true
		}
	case problem.GroupSlow:
		if p.Subject == problem.Group(readertest.Group) {
			return true // it commits made-up offsets, at a pace of its own
		}
	case problem.QueueLocksExpire:
		// Health reports this for ten minutes. It began with a warning, which has needed an outage as its cause.
		if r.haveLocksStoppedExpiring(p) {
			return true
		}
	case problem.UnreadDeleted, problem.UnreadExpiring, problem.GroupRebalancing:
		return true // consumers pause, and faults interrupt them
	}
	waits := r.draw.isTight() && strings.Contains(p.String(), waitsForRoom)
	return p.Kind.Impact == problem.Note || waits || r.watermarks.mayStop(time.Now())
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
