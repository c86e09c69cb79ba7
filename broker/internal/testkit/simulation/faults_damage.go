package simulation

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

const lostNode = "lost-node"

const (
	minNodes = 3
	maxNodes = 5
)

// mayDestroy reports whether the data of a node is not the only copy of anything. No more is promised than that one
// such fault is survived, so the next waits until scrubbing has found what the last has left.
func (r *run) mayDestroy(n *node) bool {
	if r.isAlone() {
		return true // the last round has waited for the scrubbing
	}
	if r.disturbed || time.Now().Before(r.scrubbedAt) {
		return false
	}
	m, err := r.look()
	if err != nil {
		return false
	}
	return !slices.ContainsFunc(r.allPartitions(m), func(p *partition) bool {
		d := describe(m, p)
		// A move to other nodes may end at any moment, and leave just one replica.
		isSingle := r.drawnReplicas[p.topic] == 1
		return slices.Contains(d.Replicas, n.id) && (isSingle || len(d.ISR) < 2)
	})
}

func (r *run) expectScrubbing() { r.scrubbedAt = time.Now().Add(2 * scrubInterval) }

func (r *run) beginFlippedBit(n *node) func() {
	r.expectScrubbing()
	segments := slices.DeleteFunc(r.files(n), func(f storedFile) bool {
		// Each replica deletes early by its own disk, so this one may have the only copy.
		mayBeOnlyCopy := r.watermarks.mayDelete(filepath.Base(filepath.Dir(f.path)), time.Time{})
		return f.kind() != ".log" || len(f.content) == 0 || mayBeOnlyCopy
	})
	if len(segments) > 0 {
		r.flipBitIn(pick(r.random, segments), n)
	}
	return func() {}
}

func (r *run) beginDamagedFile(n *node) func() {
	r.expectScrubbing()
	r.stopAndDamage(n, oneOf(r.random, func() { r.stopOrKill(n) }, func() { r.kill(n) }))
	return r.starting(n)
}

// beginRemovedFile ends with a restart, which the node may ask for, and without which it misses only some files.
func (r *run) beginRemovedFile(n *node) func() {
	r.expectScrubbing()
	r.removeAnyFile(n)
	if r.isAlone() && r.sleep(noticeTime) && !n.asksForRestart() {
		r.awaitScrubbed()
		r.awaitWhole(recoveryTime)
	}
	return func() {
		r.kill(n)
		r.start(n)
	}
}

// beginRemovedDirectory removes the whole data directory under a running node.
func (r *run) beginRemovedDirectory(n *node) func() {
	for _, dir := range n.logDirs {
		r.check(errors.Join(n.disk.stored.RemoveAll(dir), os.RemoveAll(dir)))
		// A power cut could otherwise bring back partitions without their cluster id, which the node must refuse.
		r.check(n.disk.stored.SyncDir(filepath.Dir(dir)))
	}
	if r.isAlone() && r.sleep(noticeTime) && !n.asksForRestart() {
		r.failf("%s has not noticed within %v that its directory is gone", n.name(), noticeTime)
	}
	return func() {
		r.kill(n)
		r.emptyDisk(n)
		r.start(n)
	}
}

func (r *run) beginNewDisk(n *node) func() {
	r.loseDisks(n)
	return r.starting(n)
}

func (r *run) beginNewNode(beside *node) func() {
	if len(r.nodes) < maxNodes {
		r.addNodeBeside(beside)
	}
	return func() {}
}

// addNodeBeside starts a new node in the rack of another.
func (r *run) addNodeBeside(n *node) {
	if r.racks != "" {
		r.racks += string(r.racks[n.id])
	}
	added := r.addNode()
	r.journal.printf("%s joins", added.name())
	r.start(added)
}

// beginLostNode ends a node for good. The operator adds another, and removes the lost one once the cluster is whole.
func (r *run) beginLostNode(n *node) func() {
	r.cutPower(n)
	n.lost = true
	return func() {
		if !r.draw.standard || len(r.nodes) == minNodes { // otherwise the other nodes suffice
			r.addNodeBeside(n)
		}
		r.nodes = r.others(n) // other faults still have the old list
		r.client.setNodes(r.nodeIDs())
		if r.app != nil {
			r.app.SetServers(r.addresses().Servers) // a new client waits for dialTimeout at each address that is gone
		}
		r.moved = true
		r.unfinished = append(r.unfinished, func() { r.unregister(n) })
	}
}

func (r *run) unregister(n *node) {
	r.sleep(maxWait) // for a node that had no replicas to be missed
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = n.id
	administer(r, "removing "+n.name(), req, func(resp *kmsg.UnregisterBrokerResponse) int16 {
		if resp.ErrorCode != 0 && resp.ErrorMessage != nil {
			// Several reasons share one code, and the broker does not log them.
			r.journal.printf("  %s is not removed: %s", n.name(), *resp.ErrorMessage)
		}
		return resp.ErrorCode
	})
}

// sparesNoReplica reports whether a topic has several replicas, and a min.insync.replicas that needs them all.
func (d *draw) sparesNoReplica(topic string) bool {
	return slices.ContainsFunc(d.topics, func(t topicDraw) bool {
		return t.name == topic && t.replicas > 1 && t.settings[minISR] == strconv.Itoa(t.replicas)
	})
}

// lowerMinISR lets a damaged replica leave the ISR to be rebuilt, as its broker asks. Any goroutine may call it.
func (r *run) lowerMinISR(topic string) {
	r.journal.printf("set min.insync.replicas=1 on %s", topic)
	req := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeTopic, topic, kafkatest.Set(minISR, "1"))
	insist(r, req, alterCode, func() bool { return true })
}

// giveUpBelow repeats a deletion that a broker could not record, as health asks. Any goroutine may call it.
func (r *run) giveUpBelow(h *history, offset int64) {
	r.journal.printf("give up the records of %s below %d", h.name, offset)
	exists := func() bool { return r.historyOf(h.partition.String()) == h } // a new topic may take its name
	insist(r, kafkatest.DeleteRecordsRequest(h.topic, h.index, offset), trimCode, exists)
}

// insist sends a request to one node after the other until it succeeds, or is no longer wanted.
func insist[R kmsg.Response](r *run, req kmsg.Request, code func(R) int16, isWanted func() bool) {
	s := r.client.newSession(0)
	defer s.close()
	for r.sleep(time.Second) && isWanted() {
		resp, err := ask[R](r.ctx, s, s.anyNode(), operatorTimeout, req)
		if err == nil && code(resp) == 0 {
			return
		}
	}
}
