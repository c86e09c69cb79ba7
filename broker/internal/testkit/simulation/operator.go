package simulation

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem/advice"
)

const (
	// operatorTimeout is how long the operator waits for a response. A request may take effect later.
	operatorTimeout = 3 * time.Second
)

// The types of ElectLeaders.
const (
	preferredLeader = 0
	uncleanLeader   = 1
)

// action is something that an operator does, also in the middle of faults. It is only an attempt.
type action struct {
	name string
	do   func(r *run, t *drawnTopic)
	// needs, if set, reports whether the action is possible in a setup.
	needs func(*draw) bool
}

func actions() []action {
	hasConsumers := func(d *draw) bool { return slices.ContainsFunc(consumerKinds(), d.has) }
	return []action{
		{name: "trim-topic", do: func(r *run, t *drawnTopic) { r.trim(t.histories()) }},
		{name: "trim-partition", do: func(r *run, t *drawnTopic) { r.trim([]*history{r.somePartition(t)}) }},
		{name: "set-topic-key", do: (*run).setTopicKey},
		{name: "change-flush", do: (*run).changeFlush},
		{name: "change-policy", do: (*run).changePolicy, needs: compacts},
		{name: "set-broker-key", do: (*run).setBrokerKey},
		{name: "recreate-topic", do: (*run).recreateTopic},
		{name: "add-partition", do: (*run).addPartition},
		{name: "move", do: (*run).movePartition, needs: isCluster},
		{name: "drain", do: (*run).drainNode, needs: isCluster},
		{name: "move-between-disks", do: (*run).moveBetweenDisks, needs: hasTwoDirs},
		{name: "preferred-election", do: (*run).electPreferred, needs: isCluster},
		{name: "unclean-election", do: (*run).electUnclean, needs: isCluster},
		{name: "restart-consumers", do: (*run).restartConsumers, needs: hasConsumers},
		{name: "reset-offsets", do: (*run).resetOffsets, needs: func(d *draw) bool { return d.has(classicGroup) }},
	}
}

func (r *run) act(name string) {
	if len(r.live) == 0 {
		return
	}
	t := pick(r.random, r.live)
	for _, candidate := range r.live {
		if slices.Contains(candidate.histories(), r.focus) {
			t = candidate
		}
	}
	all := actions()
	all[slices.IndexFunc(all, func(a action) bool { return a.name == name })].do(r, t)
}

// somePartition prefers the focus of the round.
func (r *run) somePartition(t *drawnTopic) *history {
	if slices.Contains(t.histories(), r.focus) {
		return r.focus
	}
	return pick(r.random, t.histories())
}

// look asks a running node for the metadata.
func (r *run) look() (*kmsg.MetadataResponse, error) {
	n := r.runningNode()
	if n == nil {
		return nil, errors.New("no node runs")
	}
	return r.admin.metadata(r.ctx, n.id)
}

// attempt sends a request once, logs the outcome, and reports whether it has succeeded. n is nil if no node runs.
func attempt[R kmsg.Response](r *run, n *node, req kmsg.Request, code func(R) int16) bool {
	return attemptWithin(r, operatorTimeout, n, req, code)
}

func attemptWithin[R kmsg.Response](r *run, timeout time.Duration, n *node, req kmsg.Request, code func(R) int16) bool {
	if n == nil {
		return false
	}
	resp, err := ask[R](r.ctx, r.admin, n.id, timeout, req)
	if err == nil {
		err = refusal(n.id, code(resp))
	}
	if err != nil {
		r.journal.printf("  that fails: %v", err)
	}
	return err == nil
}

func (r *run) trim(histories []*history) {
	m, err := r.look()
	if err != nil || !histories[0].allowed.deleted {
		return
	}
	percent := oneOf[int64](r.random, 1, 10, 50, 90, 100)
	for _, h := range histories {
		offset := h.requestTrim(percent)
		r.noteFailingStore(h)
		r.expectIn(h.topic, byTrim)
		requested := time.Now()
		r.journal.printf("trim %s to offset %d", h.name, offset)
		req := kafkatest.DeleteRecordsRequest(h.topic, h.index, offset)
		req.TimeoutMillis = int32((operatorTimeout - shortTimeout).Milliseconds())
		if d := describe(m, h.partition); attempt(r, r.node(d.Leader), req, trimCode) {
			h.epochWithTrims.Store(&d.LeaderEpoch)
			h.confirmTrim(offset, requested)
		}
	}
}

func trimCode(resp *kmsg.DeleteRecordsResponse) int16 { return resp.Topics[0].Partitions[0].ErrorCode }

// someKey returns one of the keys that have an effect. Those that are drawn more often are also changed more often.
func (r *run) someKey(keys []drawnKey) (name, value string) {
	for {
		if key := pick(r.random, keys); key.applies(r.draw) && r.random.IntN(often) < key.percent {
			return key.name, key.value(r.random)
		}
	}
}

func (r *run) setTopicKey(t *drawnTopic) {
	key, value := r.someKey(topicKeys())
	r.set(t, key, value)
}

// changeFlush switches the syncs of a topic off or on.
func (r *run) changeFlush(t *drawnTopic) {
	r.set(t, flushMessages, oneOf(r.random, "1", fmt.Sprint(math.MaxInt64)))
}

// changePolicy leaves a topic only one of its two policies until the round is over. So the checks can still require
// the work of both.
func (r *run) changePolicy(t *drawnTopic) {
	if t.settings[cleanupPolicy] != bothPolicies {
		return
	}
	r.set(t, cleanupPolicy, oneOf(r.random, "compact", "delete"))
	r.unfinished = append(r.unfinished, func() {
		req := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeTopic, t.name, kafkatest.Set(cleanupPolicy, bothPolicies))
		administer(r, "setting the policy of "+t.name, req, alterCode, kerr.UnknownTopicOrPartition)
	})
}

func (r *run) set(t *drawnTopic, key, value string) {
	largest := t.allowed.largestValues()
	t.allowed.note(key, value)
	if t.allowed.largestValues() < largest {
		r.expectIn(t.name, bySmallerSegments)
	}
	r.journal.printf("set %s=%s on %s", key, value, t.name)
	if r.disturbed {
		r.disturb(r.losesWrites) // the setting may add a risk to the faults of this round
	}
	req := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeTopic, t.name, kafkatest.Set(key, value))
	attempt(r, r.runningNode(), req, alterCode)
}

func (r *run) setBrokerKey(*drawnTopic) {
	key, value := r.someKey(dynamicKeys(brokerKeys()))
	r.watermarks.note(key, value)
	r.journal.printf("set %s=%s on all brokers", key, value)
	req := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeBroker, "", kafkatest.Set(key, value))
	attempt(r, r.runningNode(), req, alterCode)
}

// recreateTopic deletes a topic. It is created again only when the cluster is whole, because until then a fault may
// hold back requests that name the old one.
func (r *run) recreateTopic(t *drawnTopic) {
	r.retire(t)
	attempt(r, r.runningNode(), kafkatest.DeleteTopicsRequest(t.name), deleteCode)
	r.unfinished = append(r.unfinished, func() {
		r.remove(t.name)
		r.await(ErrNotRepaired, "deleting "+t.name, recoveryTime, func() error { return r.checkUnknown(t.name) })
		r.createDrawn(t.topicDraw)
	})
}

// checkUnknown requires that no node knows a topic.
func (r *run) checkUnknown(topic string) error {
	for _, n := range r.nodes {
		m, err := r.admin.metadata(r.ctx, n.id)
		if err != nil {
			return err
		}
		if describe(m, &partition{topic: topic}).Replicas != nil {
			return errors.New(n.name() + " still knows it")
		}
	}
	return nil
}

func (r *run) addPartition(t *drawnTopic) { r.addPartitionWithin(t, operatorTimeout) }

func (r *run) addPartitionWithin(t *drawnTopic, timeout time.Duration) {
	t.wantedPartitions++
	r.journal.printf("give %s %d partitions", t.name, t.wantedPartitions)
	req := kafkatest.CreatePartitionsRequest(t.name, t.wantedPartitions)
	code := func(resp *kmsg.CreatePartitionsResponse) int16 { return resp.Topics[0].ErrorCode }
	if attemptWithin(r, timeout, r.runningNode(), req, code) {
		r.startWriters(t)
		return
	}
	r.unfinished = append(r.unfinished, func() {
		if slices.Contains(r.live, t) {
			req.Topics[0].Count = t.wantedPartitions
			administer(r, "adding partitions to "+t.name, req, code, kerr.InvalidPartitions)
			r.startWriters(t)
		}
	})
}

func (r *run) reassign(h *history, replicas []int32) {
	r.journal.printf("move %s to %v", h.name, replicas)
	r.moved = true
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      h.topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: h.index, Replicas: replicas}},
	}}
	attempt(r, r.runningNode(), req, func(resp *kmsg.AlterPartitionAssignmentsResponse) int16 {
		if resp.ErrorCode != 0 {
			return resp.ErrorCode
		}
		return resp.Topics[0].Partitions[0].ErrorCode
	})
}

func (r *run) movePartition(t *drawnTopic) {
	r.reassign(r.somePartition(t), someOf(r.random, t.replicas, t.replicas, r.nodeIDs()))
}

// redirectHeldUpMoves gives another target to each move that waits for a lost node, if health says that one does.
// Automatic moves leave an operator's reassignment alone.
func (r *run) redirectHeldUpMoves() {
	if !r.isReplacementWaitingFor(advice.Command("cluster cancel")) {
		return
	}
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	resp, err := ask[*kmsg.ListPartitionReassignmentsResponse](r.ctx, r.admin, r.admin.anyNode(), operatorTimeout, req)
	if err != nil {
		return
	}
	for _, moving := range resp.Topics {
		i := slices.IndexFunc(r.live, func(t *drawnTopic) bool { return t.name == moving.Topic })
		if i < 0 {
			continue
		}
		t := r.live[i]
		for _, p := range moving.Partitions {
			isLostTarget := func(id int32) bool { return r.node(id) == nil && !slices.Contains(p.RemovingReplicas, id) }
			if h := t.history(p.Partition); h != nil && slices.ContainsFunc(p.Replicas, isLostTarget) {
				r.reassign(h, someOf(r.random, t.replicas, t.replicas, r.nodeIDs()))
			}
		}
	}
}

// drainNode moves the drawn topics off a node, as far as the other nodes suffice.
func (r *run) drainNode(*drawnTopic) {
	drained := pick(r.random, r.nodes).id
	others := slices.DeleteFunc(r.nodeIDs(), func(id int32) bool { return id == drained })
	for _, t := range r.live {
		for _, h := range t.histories() {
			if t.replicas <= len(others) && slices.Contains(describe(r.layout, h.partition).Replicas, drained) {
				r.reassign(h, someOf(r.random, t.replicas, t.replicas, others))
			}
		}
	}
}

func (r *run) moveBetweenDisks(t *drawnTopic) {
	h := r.somePartition(t)
	replicas := describe(r.layout, h.partition).Replicas
	if len(replicas) == 0 {
		return
	}
	n := r.node(pick(r.random, replicas))
	if n == nil {
		return // it is lost
	}
	target := n.logDirs[0]
	if n.partitionDir(h.partition) == n.dirIn(target, h.partition) {
		target = n.logDirs[1]
	}
	r.journal.printf("move %s to %s", h.name, target)
	r.moved = true
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{
		Dir: target, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: h.topic, Partitions: []int32{h.index}}},
	}}
	attempt(r, n, req, func(resp *kmsg.AlterReplicaLogDirsResponse) int16 { return resp.Topics[0].Partitions[0].ErrorCode })
}

func (r *run) elect(h *history, kind int8) {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = kind
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: h.topic, Partitions: []int32{h.index}}}
	attempt(r, r.runningNode(), req, func(resp *kmsg.ElectLeadersResponse) int16 {
		if resp.ErrorCode != 0 || len(resp.Topics) == 0 {
			return resp.ErrorCode
		}
		return resp.Topics[0].Partitions[0].ErrorCode
	})
}

func (r *run) electPreferred(t *drawnTopic) {
	r.journal.printf("elect the preferred leaders of %s", t.name)
	for _, h := range t.histories() {
		r.elect(h, preferredLeader)
	}
}

// electUnclean has the operator watch for offline partitions from now on, and elect any replica for them.
func (r *run) electUnclean(*drawnTopic) {
	r.journal.printf("watch for offline partitions")
	r.watchesOffline = true
}

func (r *run) electForOffline() {
	m, err := r.look()
	if err != nil {
		return
	}
	for _, h := range r.histories() {
		if d := describe(m, h.partition); d.Leader < 0 && len(d.Replicas) > 1 {
			r.journal.printf("request an unclean election for %s", h.name)
			r.permitElection(h.topic)
			h.requestElection()
			r.elect(h, uncleanLeader)
		}
	}
}

// restartConsumers has the groups go on from their stored offsets, and the other readers begin again.
func (r *run) restartConsumers(t *drawnTopic) {
	r.journal.printf("restart the consumers of %s", t.name)
	for _, c := range t.consumers {
		c.kill()
		c.start()
	}
}

// resetOffsets takes a classic group back to offset 0, which may be below the log start. It must then get all records
// again.
func (r *run) resetOffsets(t *drawnTopic) {
	c := t.consumers[slices.IndexFunc(t.consumers, func(c *consumer) bool { return c.kind == classicGroup })]
	r.journal.printf("reset the offsets of %s", c)
	c.kill()
	defer c.start()
	if !r.wait(groupSession + operatorTimeout) { // a group with a member refuses the reset
		return
	}
	var coordinator *node
	find := &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{c.name}}
	found := attempt(r, r.runningNode(), find, func(resp *kmsg.FindCoordinatorResponse) int16 {
		coordinator = r.node(resp.Coordinators[0].NodeID)
		return resp.Coordinators[0].ErrorCode
	})
	code := func(resp *kmsg.OffsetCommitResponse) int16 { return resp.Topics[0].Partitions[0].ErrorCode }
	for _, h := range t.histories() {
		if found && attempt(r, coordinator, kafkatest.OffsetCommitRequest(c.name, h.topic, h.index, 0), code) {
			c.forget(h)
		}
	}
}
