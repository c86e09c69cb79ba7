package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/peers"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// ErrUnexplainedWarning is the violation of a broker that logs a warning or an error while there is no fault.
var ErrUnexplainedWarning = errors.New("a warning without a cause")

// waitsForRoom is how a broker says that a job does not fit on a disk.
const waitsForRoom = "waits for room"

// checkHealth requires that every problem of the cluster follows from the draw, or from what has happened in the run.
func (r *drawnRun) checkHealth() error {
	scope, err := json.Marshal(problem.Scope{All: true})
	if err != nil {
		return err
	}
	node := r.admin.anyNode()
	req := &peers.QuestionRequest{Name: string(protocol.ClusterProblems), Body: scope}
	resp, err := ask[*peers.QuestionResponse](r.ctx, r.admin, node, auditTimeout, req)
	if err != nil {
		return err
	}
	var problems problem.List
	if err := errors.Join(refusal(node, resp.ErrorCode), json.Unmarshal(resp.Body, &problems)); err != nil {
		return err
	}
	for _, p := range problems {
		if !r.explains(p) {
			return fmt.Errorf("health reports %s: %s", p.Kind.Name, p)
		}
	}
	return nil
}

func (r *drawnRun) explains(p problem.Problem) bool {
	switch p.Kind {
	case problem.FewReplicas, problem.NoSpareReplica, problem.DependsOnNode, problem.DependsOnRack:
		return true // these judge the setup
	case problem.DiskSpace:
		return r.draw.isTight()
	case problem.RecordsLost, problem.RecordsSetAside, problem.MissingOffsets:
		return r.everMayGoBack.Load()
	case problem.RemoteCopyFailing:
		// This is also how a leader reports that the store has records which its log has lost.
		if slices.ContainsFunc(r.live, func(t *drawnTopic) bool { return t.allowed.tiered && t.allowed.hasBeenAtRisk() }) {
			return true
		}
	case problem.UnreadDeleted, problem.UnreadExpiring, problem.GroupRebalancing:
		return true // consumers pause, and faults interrupt them
	}
	waits := r.draw.isTight() && strings.Contains(p.String(), waitsForRoom)
	return p.Kind.Impact == problem.Note || waits || r.watermarks.mayStop(time.Now())
}

// checkWarning is called with each warning and error that a broker logs.
func (r *drawnRun) checkWarning(line string) {
	if !r.isCalm() || r.watermarks.mayStop(time.Now().Add(-promisedWait)) {
		return
	}
	mentions := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(line, text) })
	}
	switch {
	case mentions(deletePercent) && r.watermarks.mayDelete(time.Now()):
	case mentions(waitsForRoom) && r.draw.isTight():
	case mentions("a share group reads a compacted topic") && r.draw.has(compaction):
	case mentions("partition is not moved") && mentions("no such partition"):
		// The operator has asked to move a replica between disks that has left its node, or leaves it meanwhile.
	case mentions("dangerous setting", "check this setting", "records were deleted before a group had finished them"):
		// The draw has chosen the setting, and the audit judges the deletion.
	default:
		r.failf("%w: %s", ErrUnexplainedWarning, strings.TrimSpace(line))
	}
}
