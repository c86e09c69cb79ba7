package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/testkit/readertest"
)

// locksQuietTime is longer than the locks of any drawn queue.
const locksQuietTime = 45 * time.Second

// refusalTime is how long health reports a refused write.
const refusalTime = 5 * time.Minute

// repairTime is how long health reports a repaired segment.
const repairTime = time.Hour

// nearlyFullPercent is a little below the level from which health reports disk_space.
const nearlyFullPercent = 85

// question asks the next node what a command of gregor would.
func (r *run) question(name string, subject, answer any) error {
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
func (r *run) problems() (problem.List, error) {
	var problems problem.List
	err := r.question(string(protocol.ClusterProblems), problem.Scope{All: true}, &problems)
	return problems, err
}

// isReplacementWaitingFor reports whether health offers a command to unblock the replacement of a lost node.
func (r *run) isReplacementWaitingFor(command advice.Line) bool {
	problems, _ := r.problems() // the caller tries again
	return slices.ContainsFunc(problems, func(p problem.Problem) bool {
		return p.Kind == problem.ReplacementBlocked && p.Text().Offers(command)
	})
}

// reopenDrained lets automatic moves use the brokers that the operator has emptied, if health asks for that.
func (r *run) reopenDrained() {
	var moves protocol.AutomaticMoves
	if r.question(string(protocol.DescribeMoves), struct{}{}, &moves) != nil {
		return // the caller tries again
	}
	var order protocol.MoveOrder
	var args []any
	for _, id := range moves.Drained {
		if r.node(id) != nil {
			order.End = append(order.End, id)
			args = append(args, id)
		}
	}
	if order.End == nil || !r.isReplacementWaitingFor(advice.Command("cluster maintenance", append(args, "--end")...)) {
		return
	}
	r.journal.printf("let automatic moves use the brokers %v", order.End)
	body, err := json.Marshal(order)
	r.check(err)
	req := &protocol.QuestionRequest{Name: string(protocol.OrderMoves), Body: body}
	attempt(r, r.runningNode(), req, func(resp *protocol.QuestionResponse) int16 { return resp.ErrorCode })
}

// checkHealth requires that every problem of the cluster follows from the draw, or from what has happened in the run.
func (r *run) checkHealth() error {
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
func (r *run) explains(p problem.Problem) bool {
	hasCause := problemCauses()[p.Kind]
	return p.Kind.Impact == problem.Note || r.journal.excuses(excuseOfProblem(p.Kind), hasCause != nil && hasCause(r, p))
}

func excuseOfProblem(kind problem.Kind) excuse { return excuse("problem: " + kind.Name) }

// problemCauses says for each kind of problem when a cluster that is whole may still have it.
func problemCauses() map[problem.Kind]func(*run, problem.Problem) bool {
	hasPartition := func(matches func(r *run, topic string, replicas []int32) bool) func(*run, problem.Problem) bool {
		return func(r *run, _ problem.Problem) bool {
			return slices.ContainsFunc(r.layout.Topics, func(t kmsg.MetadataResponseTopic) bool {
				return slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
					return len(r.nodes) > 1 && matches(r, *t.Topic, p.Replicas)
				})
			})
		}
	}
	nodeHasHad := func(causes cause) func(*run, problem.Problem) bool {
		return func(r *run, p problem.Problem) bool { return r.incidents.ever(causes, "node"+p.Subject.Name) }
	}
	followsALoss := func(r *run, p problem.Problem) bool {
		return nodeHasHad(byDamage)(r, p) || r.topicsWithSetbacksOn(p.Subject) != nil
	}
	return map[problem.Kind]func(*run, problem.Problem) bool{
		problem.NoSpareReplica: hasPartition(func(r *run, topic string, _ []int32) bool {
			return r.draw.sparesNoReplica(topic)
		}),
		problem.FewReplicas:   hasPartition(func(r *run, _ string, ids []int32) bool { return len(ids) < r.replicas() }),
		problem.DependsOnNode: hasPartition(func(_ *run, _ string, ids []int32) bool { return len(ids) == 1 }),
		problem.DependsOnRack: hasPartition(func(r *run, _ string, ids []int32) bool { return r.shareARack(ids) }),

		problem.DiskSpace: (*run).isNearlyFull, problem.JobStalled: (*run).mayLackRoom,
		problem.CompactionStalled: (*run).mayLackRoom, problem.RetentionStalled: (*run).mayLackRoom,
		problem.RepairedSegment: (*run).mayHaveJustRepaired,
		// Only an operator ends these, by deleting or accepting what they report.
		problem.MovedReplicasKept: nodeHasHad(byCrash | byStall),
		problem.RecordsSetAside:   followsALoss, problem.MissingOffsets: followsALoss,

		problem.UnreadDeleted: (*run).mayLoseUnread, problem.UnreadExpiring: (*run).mayLoseUnread,
		// Health reports this for ten minutes. It began with a warning, which has needed an outage as its cause.
		problem.QueueLocksExpire: (*run).haveLocksStoppedExpiring,
		problem.FutureTimestamp:  (*run).mayHaveFutureRecords,
		problem.RecordsLost: func(r *run, p problem.Problem) bool {
			isRecovered := r.draw.disaster == lostMajority && r.incidents.ever(byDisaster, "") // which concerns every topic
			return isRecovered || slices.ContainsFunc(r.live, func(t *drawnTopic) bool {
				return p.Subject == problem.Topic(t.name) && t.hasHadSetback()
			})
		},
		// This is also how a leader reports that the store has records which its log has lost.
		problem.RemoteCopyFailing: func(r *run, p problem.Problem) bool {
			isTiered := func(t *drawnTopic) bool { return t.allowed.tiered }
			return slices.ContainsFunc(r.topicsWithSetbacksOn(p.Subject), isTiered)
		},
		// The warnings and the writers judge each refusal.
		problem.ClientsRefused: func(r *run, _ problem.Problem) bool { return r.hasTinySegments() },
		problem.WritesRefused: func(r *run, p problem.Problem) bool {
			return r.incidents.since(time.Now().Add(-refusalTime), bySmallerSegments, p.Subject.Name)
		},
		// The group of the readers commits made-up offsets, at a pace of its own.
		problem.GroupSlow: func(_ *run, p problem.Problem) bool { return p.Subject == problem.Group(readertest.Group) },
	}
}

// mayHaveJustRepaired reports whether the node of a problem has had damage within repairTime.
func (r *run) mayHaveJustRepaired(p problem.Problem) bool {
	return r.incidents.find(func(i *incident) bool {
		isRecent := i.isOpen() || time.Since(i.healed) < repairTime
		return i.causes&byDamage != 0 && i.concerns("node"+p.Subject.Name) && isRecent
	}) != nil
}

// shareARack reports whether two replicas are in one rack, or the three voters must be.
func (r *run) shareARack(replicas []int32) bool {
	countRacks := func(ids []int32) int {
		racks := map[byte]bool{}
		for _, id := range ids {
			racks[r.racks[id]] = true
		}
		return len(racks)
	}
	return r.racks != "" && (countRacks(replicas) < len(replicas) || countRacks(r.nodeIDs()) < 3)
}

// nodeOf returns the node that a problem is about, or nil.
func (r *run) nodeOf(subject problem.Subject) *node {
	if i := slices.IndexFunc(r.nodes, func(n *node) bool { return problem.Broker(n.id) == subject }); i >= 0 {
		return r.nodes[i]
	}
	return nil
}

// topicsWithSetbacksOn returns the topics that may have lost records, and of which a node has a directory.
func (r *run) topicsWithSetbacksOn(subject problem.Subject) (topics []*drawnTopic) {
	n := r.nodeOf(subject)
	for _, t := range slices.Concat(r.live, r.deleted) {
		isOfTopic := func(dir string) bool { return strings.HasPrefix(dir, t.name+"-") }
		if n != nil && t.hasHadSetback() && slices.ContainsFunc(n.directories(), isOfTopic) {
			topics = append(topics, t)
		}
	}
	return topics
}

func (r *run) isNearlyFull(p problem.Problem) bool {
	n := r.nodeOf(p.Subject)
	return n != nil && r.draw.isTight() && slices.ContainsFunc(n.logDirs, func(logDir string) bool {
		used, _ := n.disk.stored.Size(logDir, isPassing)
		return used*100 >= r.space.size.Load()*nearlyFullPercent
	})
}

func (r *run) mayLackRoom(p problem.Problem) bool { return r.lacksRoomForCopy(r.nodeOf(p.Subject)) }

// lacksRoomForCopy reports whether a node has a replica whose copy would not fit on one of its disks.
func (r *run) lacksRoomForCopy(n *node) bool {
	if n == nil || !r.draw.isTight() {
		return false
	}
	used, _, largest := n.fullest()
	return !fits(largest, largest, r.space.size.Load()-used)
}

// mayStopForCopy reports whether the copy of a replica could leave a disk no room for producers, even without the files
// that only wait to be removed.
func (r *run) mayStopForCopy(n *node) bool {
	if n == nil || !r.draw.isTight() {
		return false
	}
	_, live, largest := n.fullest()
	return (live+largest)*100 > r.space.size.Load()*(100-stopMargin)
}

// fullest returns the most bytes in one log directory of a node, the same without passing files, and the most in one
// replica.
func (n *node) fullest() (used, live, largest int64) {
	for _, logDir := range n.logDirs {
		all, passing := n.disk.stored.Size(logDir, isPassing)
		used, live = max(used, all), max(live, all-passing)
		for _, dir := range n.directories() {
			size, _ := n.disk.stored.Size(filepath.Join(logDir, dir), isPassing)
			largest = max(largest, size)
		}
	}
	return used, live, largest
}

// mayHaveFutureRecords reports whether a wrong clock has shown a time that is still to come.
func (r *run) mayHaveFutureRecords(problem.Problem) bool {
	for _, ms := range r.wrongTimes.Range {
		if ms.(int64) > time.Now().UnixMilli() {
			return true
		}
	}
	return false
}

// mayLoseUnread reports whether the topic of a group can delete records. Only an operator ends a report of that.
func (r *run) mayLoseUnread(p problem.Problem) bool {
	c, isDrawn := r.consumersByID.Load(p.Subject.Name)
	if !isDrawn {
		return true // the topics of the readers and of the application have a short retention
	}
	return c.(*consumer).topic.allowed.deletes("", time.Now().Add(-time.Hour), math.MaxInt32) ||
		r.incidents.since(time.Time{}, byTrim, c.(*consumer).topic.name)
}

// haveLocksStoppedExpiring reports whether a problem has had the same count of expired locks for longer than any lock.
func (r *run) haveLocksStoppedExpiring(p problem.Problem) bool {
	if r.expiredLocks == nil {
		r.expiredLocks = map[string]time.Time{}
	}
	if _, seen := r.expiredLocks[p.Cause]; !seen {
		r.expiredLocks[p.Cause] = time.Now()
	}
	return time.Since(r.expiredLocks[p.Cause]) > locksQuietTime
}
