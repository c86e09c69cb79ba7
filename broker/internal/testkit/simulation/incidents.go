package simulation

import (
	"bytes"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

// cause is a set of things that the simulation has done to a cluster.
type cause uint32

const (
	// byDraw is always present: the settings, workloads and actions that a seed has chosen.
	byDraw cause = 1 << iota
	// byOutage is a node that cannot be reached or cannot work, for whatever reason.
	byOutage
	// byPeerOutage is the outage of a node that warns, or of the one that it names. No incident has this cause.
	byPeerOutage
	// byCrash is a process that has ended without a clean stop.
	byCrash
	// byPowerCut is a machine that has restarted before its broker had synced all records.
	byPowerCut
	byStall
	byDiskError
	byFullDisk
	byDamage
	// byPeerDamage is what byDamage means to the other nodes.
	byPeerDamage
	byLink
	byStore
	byDNS
	byClock
	// byPermission is a setting or a request that permits an unclean election during faults.
	byPermission
	// byLoss is what can lose records: such an election, a fault under a topic without syncs, or a disaster.
	byLoss
	// byDisaster is a restore or the recovery of a quorum, which concerns every partition.
	byDisaster
	// byTrim and bySmallerSegments are requests of the operator for a topic.
	byTrim
	bySmallerSegments

	// localCauses explain nothing on other nodes.
	localCauses = byCrash | byPowerCut | byStall | byDiskError | byFullDisk | byDamage
)

// incident is a fault, or a time in which a node was down. It explains what concerns its node, for a time.
type incident struct {
	causes cause
	node   string // empty if it concerns all
	topic  string // of a permission, a loss or a request; empty if it concerns all
	// replicas has the names of the directories that the node had.
	replicas []string
	// syncedEnds has, for the end of a process, the offset up to which each replica of a drawn topic was synced.
	syncedEnds map[string]int64
	// localStarts has, for a process that has ended on a full disk, the first local offset of each such replica.
	localStarts map[string]int64
	// injected says that it is a fault of the draw, and not the result of one.
	injected bool
	// ended is when the fault has ended, and healed when its last effect is over. Both are zero until they are known.
	ended, healed time.Time
}

func (i *incident) concerns(node string) bool { return i.node == "" || i.node == node }

// concernsTopic takes "" for any topic.
func (i *incident) concernsTopic(topic string) bool {
	return topic == "" || i.topic == "" || i.topic == topic
}

// isOpen reports whether the checks of its round are still to come. Damage stays open until it is repaired.
func (i *incident) isOpen() bool { return i.healed.IsZero() }

func (i *incident) isPresent() bool { return i.isOpen() || time.Now().Before(i.healed) }

// lastedInto reports whether the fault itself has lasted beyond a time.
func (i *incident) lastedInto(t time.Time) bool { return i.ended.IsZero() || i.ended.After(t) }

// incidents is what the simulation has done to its nodes. Any goroutine may use it.
type incidents struct {
	mu  sync.Mutex
	all []*incident
}

func (l *incidents) add(i *incident) *incident {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, i)
	return i
}

// end notes that the fault of an incident has ended, and adds the causes that only its end has shown.
func (l *incidents) end(i *incident, further cause) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i.ended = time.Now()
	i.causes |= further
}

// heal closes the open incidents, except for those with one of the lasting causes.
func (l *incidents) heal(at time.Time, lasting cause) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, i := range l.all {
		if i.ended.IsZero() {
			i.ended = time.Now()
		}
		if i.isOpen() && i.causes&lasting == 0 {
			i.healed = at
		}
	}
}

// find returns copies of the incidents that match.
func (l *incidents) find(matches func(*incident) bool) (found []incident) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, i := range l.all {
		if matches(i) {
			found = append(found, *i)
		}
	}
	return found
}

// ever reports whether one of some causes has ever concerned a node, or any node for "".
func (l *incidents) ever(causes cause, node string) bool {
	return l.find(func(i *incident) bool { return i.causes&causes != 0 && (node == "" || i.concerns(node)) }) != nil
}

// present returns the causes that have an effect on a node now, or on any node for "".
func (l *incidents) present(node string) (causes cause) {
	for _, i := range l.find((*incident).isPresent) {
		if i.causes&byDamage != 0 {
			causes |= byPeerDamage
		}
		if node != "" && !i.concerns(node) {
			i.causes &^= localCauses
		}
		causes |= i.causes
	}
	return causes
}

// expect notes something that concerns all nodes, until the cluster is whole again.
func (r *run) expect(causes cause) { r.expectIn("", causes) }

// presentIn reports whether one of some causes has an effect on a topic now, or on any topic for "".
func (l *incidents) presentIn(causes cause, topic string) bool {
	return l.since(time.Now(), causes, topic)
}

// since is presentIn for the time from t until now.
func (l *incidents) since(t time.Time, causes cause, topic string) bool {
	return l.find(func(i *incident) bool {
		return i.causes&causes != 0 && (i.isOpen() || t.Before(i.healed)) && i.concernsTopic(topic)
	}) != nil
}

// expectIn is expect for something that concerns one topic, or every topic for "".
func (r *run) expectIn(topic string, causes cause) {
	r.incidents.add(&incident{causes: causes, topic: topic, ended: time.Now()})
}

// expectOn is expect for a node that a fault hits besides its victim.
func (r *run) expectOn(n *node, causes cause) {
	r.incidents.add(&incident{causes: byOutage | causes, node: n.name(), replicas: n.directories()})
}

// inject begins a fault, and returns what ends it.
func (r *run) inject(f fault, victim *node) (end func()) {
	// Damage lasts longer than the outage that comes with it.
	causes := byOutage | f.causes&^byDamage
	i := r.incidents.add(&incident{causes: causes, node: victim.name(), replicas: victim.directories(), injected: true})
	if f.causes&byDamage != 0 {
		r.incidents.add(&incident{causes: byDamage, node: i.node, replicas: i.replicas, ended: time.Now()})
	}
	undo := f.begin(r, victim)
	return func() {
		undo()
		r.incidents.end(i, 0)
	}
}

// downtime is how a process has ended, until the next one starts.
type downtime struct {
	incident *incident
	boots    int
	// synced says that a stop has left no record unsynced.
	synced bool
}

// noteStop is called when a stop has returned or timed out, before the process ends. The machine then restarts
// in every other case, which must cost nothing if the stop has synced all records.
func (r *run) noteStop(n *node, err error) {
	p := n.process
	p.stoppedCleanly = err == nil
	matters := slices.ContainsFunc(r.live, func(t *drawnTopic) bool { return t.allowed.unsynced.Load() })
	// After a crash the broker still has doubts to store, for which a real disk has spare space and this one has not.
	hasCrashed := r.incidents.present(n.name())&byCrash != 0
	hasEnded := !errors.Is(err, context.DeadlineExceeded)
	p.hasSyncedAll = matters && hasEnded && (err == nil || !hasCrashed) && r.hasSyncedSegments(n)
	if p.hasSyncedAll && r.random.IntN(2) == 0 {
		r.journal.printf("the machine of %s restarts", n.name())
		n.boots++
	}
}

// noteEnd is called when the process of a node ends, while the node still has its disk.
func (r *run) noteEnd(n *node) {
	causes := byOutage | byCrash
	if n.process.stoppedCleanly {
		causes = byOutage
	}
	i := r.incidents.add(&incident{
		causes: causes, node: n.name(), replicas: n.directories(), syncedEnds: r.syncedEnds(n),
		localStarts: r.localStartsIfFull(n),
	})
	n.down = &downtime{incident: i, boots: n.process.boots, synced: n.process.hasSyncedAll}
}

// localStartsIfFull returns nil unless a disk of the node is full.
func (r *run) localStartsIfFull(n *node) map[string]int64 {
	if r.causesOn(n.name())&byFullDisk == 0 {
		return nil
	}
	starts := map[string]int64{}
	for _, h := range r.histories() {
		if names, _ := n.segments(h.partition); len(names) > 0 { // a node without the replica has none
			base := strings.TrimSuffix(filepath.Base(names[0]), ".log")
			starts[h.partition.String()], _ = strconv.ParseInt(base, 10, 64) // a name that is no offset counts as 0
		}
	}
	return starts
}

// noteStart is called before a process starts. Only now is it known whether the machine has restarted.
func (r *run) noteStart(n *node) {
	r.machines.Store(n.name(), &node{id: n.id, dir: n.dir, logDirs: n.logDirs, disk: n.disk})
	if n.down == nil {
		return
	}
	var further cause
	if n.boots != n.down.boots && !n.down.synced {
		further = byPowerCut
	}
	r.incidents.end(n.down.incident, further)
	n.down = nil
}

// directories returns the names in the log directories of a node.
func (n *node) directories() []string { return listNames(n.disk.stored, n.logDirs) }

func listNames(files vfs.FS, dirs []string) (names []string) {
	for _, dir := range dirs {
		entries, _ := files.List(dir) // one that is gone has none
		for _, e := range entries {
			names = append(names, e.Name())
		}
	}
	return names
}

// hasSyncedSegments reports whether a power cut could take no byte from the segments of a node.
func (r *run) hasSyncedSegments(n *node) bool {
	synced := n.disk.stored.CrashClone(r.fork(), crashfs.LoseAll())
	return !slices.ContainsFunc(r.segmentFiles(n), func(f storedFile) bool {
		content, _ := vfs.ReadFile(synced, f.path, math.MaxInt32) // a file that is not there has no bytes
		return !bytes.Equal(content, f.content)
	})
}

// syncedEnds returns the offset below which a power cut can take nothing, for each replica of a drawn topic on a node.
func (r *run) syncedEnds(n *node) map[string]int64 {
	ends := map[string]int64{}
	synced := n.disk.stored.CrashClone(rand.New(rand.NewPCG(0, 0)), crashfs.LoseAll())
	for _, dir := range n.directories() {
		topic, number, _ := strings.Cut(dir, "-")
		if index, err := strconv.ParseInt(number, 10, 32); err == nil && r.drawnReplicas[topic] > 0 {
			ends[dir] = n.syncedEnd(synced, &partition{topic: topic, index: int32(index)})
		}
	}
	return ends
}

// syncedEnd follows the segments of a replica up to the first batch that is damaged, or that synced lacks.
func (n *node) syncedEnd(synced vfs.FS, p *partition) (end int64) {
	names, _ := n.segments(p) // a directory that has just been removed has none
	for _, name := range names {
		written, _ := vfs.ReadFile(n.disk.stored, name, math.MaxInt32) // a file that is not there has no bytes
		kept, _ := vfs.ReadFile(synced, name, math.MaxInt32)
		for len(written) > 0 {
			header, err := batch.ReadHeader(written)
			if err != nil || batch.Verify(written) != nil || !bytes.HasPrefix(kept, written[:header.Size()]) {
				return end
			}
			end = header.LastOffset() + 1
			written, kept = written[header.Size():], kept[header.Size():]
		}
	}
	return end
}

// segmentFiles returns the segments of all replicas on a node.
func (r *run) segmentFiles(n *node) []storedFile {
	return slices.DeleteFunc(r.files(n), func(f storedFile) bool {
		dir := filepath.Dir(f.path)
		return f.kind() != ".log" || isPassing(dir) || strings.HasSuffix(dir, "-stray")
	})
}

// isRepaired reports whether scrubbing has had its time, and has left no invalid batch on a node that was damaged.
func (r *run) isRepaired() bool {
	if time.Now().Before(r.scrubbedAt) {
		return false
	}
	for _, n := range r.nodes {
		if r.incidents.present(n.name())&byDamage == 0 {
			continue
		}
		for _, f := range r.segmentFiles(n) {
			if _, err := committedRecords(f.content); err != nil {
				return false
			}
		}
	}
	return true
}

// healIncidents ends what the incidents so far explain, once their last effects have had their time.
func (r *run) healIncidents() {
	lasting := byDamage
	if r.isRepaired() {
		lasting = 0
		r.responses.Repair()
	}
	r.incidents.heal(time.Now().Add(calmDelay+max(0, time.Until(r.lingersUntil), time.Until(r.scrubbedAt))), lasting)
}

// hasHadFaultLately reports whether an incident on some node still has an effect.
func (r *run) hasHadFaultLately() bool {
	return r.incidents.find(func(i *incident) bool { return i.node != "" && i.isPresent() }) != nil
}
