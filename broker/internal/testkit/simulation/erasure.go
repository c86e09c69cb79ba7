package simulation

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log"
	"gregor/log/batch"
)

const (
	// erasureTime is the five minutes of the manual, and a minute for the copies at the smallest drawn budget.
	erasureTime = 6 * time.Minute
	// searchPause keeps the searches few, since each reads all files.
	searchPause = 30 * time.Second
)

// ErrNotErased is the violation of a record that is still on a disk when the manual says that it is gone.
var ErrNotErased = errors.New("a deleted record is still on a disk")

// erasedRecord says where the name of a record must not be found.
type erasedRecord struct {
	topic   *drawnTopic
	deleted bool  // with its topic, rather than by a trim or a tombstone
	mayStay bool  // see mayBeLeftToRetention
	isLost  bool  // in a gap that the log start has not passed
	trimEnd int64 // the highest offset of an acknowledged trim of its partition
}

// awaitErased searches every disk and the store for the records that the deletion of a topic, a trim or a tombstone has
// erased. It needs a whole cluster.
func (r *run) awaitErased() {
	if r.draw.isTight() {
		// The manual gives no time for erasing without room. With this much, a copy of all records fits.
		r.journal.printf("enlarge the disks to %d MiB", r.space.size.Add(15*r.space.size.Load())>>20)
	}
	erased := r.erasedRecords()
	began := time.Now()
	r.awaitGone(erased, began, r.searchDisks)
	if r.draw.backup && len(erased) > 0 {
		began = time.Now()
		r.journal.printf("erase the past of the backup")
		req := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeBroker, "", kafkatest.Set(backupRetention, "0"))
		administer(r, "setting "+backupRetention, req, alterCode)
	}
	r.awaitGone(erased, began, r.searchStore)
}

// awaitGone repeats a search until erasureTime after began. It takes records that may stay longer out of erased.
func (r *run) awaitGone(erased map[string]erasedRecord, began time.Time, search func(map[string]erasedRecord) error) {
	for len(erased) > 0 {
		err := search(erased)
		if err == nil {
			return
		}
		r.journal.printf("the search goes on: %v", err)
		if time.Since(began) >= erasureTime {
			maps.DeleteFunc(erased, func(_ string, e erasedRecord) bool { return e.mayStay })
			isRestErased := r.check(search(erased))
			r.journal.excuses(leftToRetention, isRestErased)
			return
		}
		if !r.sleep(searchPause) {
			return
		}
	}
}

// erasedRecords returns the records that must be gone, by their names.
func (r *run) erasedRecords() map[string]erasedRecord {
	erased := map[string]erasedRecord{}
	for _, t := range slices.Concat(r.live, r.deleted) {
		deleted := !slices.Contains(r.live, t)
		hasDeadline := !deleted && t.allowed.compacted && r.awaitPolicy(t.name).maxLagMs < never
		for _, h := range t.histories() {
			h.mu.Lock()
			for _, e := range h.entries {
				// A retry may have stored the record again above the trim or the tombstone.
				if deleted || (!e.repeatable && (e.trimmed || (hasDeadline && h.isErasedByTombstone(e)))) {
					name := fmt.Sprint(h.name, " ", e.number)
					erased[name] = erasedRecord{
						topic: t, deleted: deleted, trimEnd: h.trimConfirmed,
						mayStay: !deleted && r.mayBeLeftToRetention(h, e),
						isLost:  !deleted && h.start <= e.offset && e.offset < h.setbacks.lostBelow,
					}
				}
			}
			h.mu.Unlock()
		}
	}
	return erased
}

// isErasedByTombstone reports whether a value has left the leader's log, and its key ends with a tombstone.
// h.mu must be held.
func (h *history) isErasedByTombstone(e *entry) bool {
	last := h.entries[h.lastOfKey[e.key]]
	isDeleted := last.key == e.key && last.tombstone && last.offset > e.offset && last.visibility == visible
	return isDeleted && !h.ambiguous[e.key] && e.gone && !e.tombstone && e.visibility == visible
}

func (r *run) searchDisks(erased map[string]erasedRecord) error {
	for _, n := range r.nodes {
		for _, f := range r.files(n) {
			for _, name := range namesIn(f.content) {
				if e, found := erased[name]; found && !e.mayStayIn(f.path) && !r.isDamagedCommitLog(n, f.path) {
					return fmt.Errorf("%w: %s has record %q in %s", ErrNotErased, n.name(), name, f.path)
				}
			}
		}
	}
	return nil
}

// isDamagedCommitLog reports whether a file is a commit log that was set aside, on a node that has had damage.
// It stays until an operator deletes it.
func (r *run) isDamagedCommitLog(n *node, path string) bool {
	isSetAside := filepath.Base(path) == commitLogName+".stale"
	return r.journal.excuses(staleCommitLog, isSetAside && r.incidents.ever(byDamage, n.name()))
}

// mayBeLeftToRetention reports whether the restart of a replica may have made the trim of a record look like retention,
// which has a later deadline. That concerns all replicas, since they learn of trims from their leader.
// h.mu must be held.
func (r *run) mayBeLeftToRetention(h *history, e *entry) bool {
	return r.incidents.find(func(i *incident) bool {
		return i.syncedEnds != nil && slices.Contains(i.replicas, h.partition.String()) && i.lastedInto(e.sent)
	}) != nil && h.mayExpire(e)
}

// searchStore requires that the store has no record of a deleted topic, no segment that a trim has passed, and no
// erased record in the backup.
func (r *run) searchStore(erased map[string]erasedRecord) error {
	isKept := func(name string) bool { return erased[name].topic == nil }
	isLost := func(name string) bool { return erased[name].isLost }
	for _, key := range r.store.Keys() {
		object, err := r.store.Get(r.ctx, key, 0, -1)
		if err != nil {
			continue // it has just been deleted
		}
		content, _ := io.ReadAll(object) // the store has no fault any more
		names := namesIn(content)
		if strings.HasPrefix(key, backup.Prefix) {
			// A pack does not say whether a record is the copy that was delivered to another topic.
			names = slices.DeleteFunc(names, func(name string) bool {
				return isKept(name) || erased[name].topic.settings[deliverTo] != ""
			})
			content = nil // it keeps no record for the sake of a marker
		}
		if len(names) == 0 || slices.ContainsFunc(names, isKept) || erased[names[0]].staysWithMarker(content) {
			continue
		}
		if !r.journal.excuses(trimEndsInGap, slices.ContainsFunc(names, isLost)) {
			return fmt.Errorf("%w: the store has record %q in %s", ErrNotErased, names[0], key)
		}
	}
	return nil
}

// staysWithMarker reports whether the record's remote segment has a transaction marker that no trim has passed.
// A marker has an offset but no name, and a remote segment goes only as a whole.
func (e erasedRecord) staysWithMarker(segment []byte) bool {
	found := false
	err := eachBatch(segment, func(header batch.Header, _ *batch.Reader) error {
		found = found || (header.Control() && header.BaseOffset >= e.trimEnd)
		return nil
	})
	return err == nil && found && !e.deleted
}

// mayStayIn reports whether the manual lists a file among the other copies of the record.
func (e erasedRecord) mayStayIn(path string) bool {
	dir := filepath.Base(filepath.Dir(path))
	if target := e.topic.settings[deliverTo]; target != "" {
		if strings.HasPrefix(dir, target+"-") || filepath.Base(path) == commitLogName {
			return true
		}
	}
	if filepath.Ext(path) == ".deleted" || strings.HasSuffix(dir, "-delete") {
		return e.topic.allowed.keepsFiles.Load()
	}
	_, isSetAside := log.KeptKindOf(filepath.Base(path))
	return !e.deleted && (isSetAside || strings.HasSuffix(dir, "-stray"))
}

// namesIn returns the names of the records anywhere in a file, including those in compressed batches.
func namesIn(content []byte) (names []string) {
	key := append(binary.AppendVarint(nil, int64(len(nameHeader))), nameHeader...)
	for _, after := range bytes.Split(content, key)[1:] {
		if size, n := binary.Varint(after); n > 0 && size > 0 && size <= int64(len(after)-n) {
			names = append(names, string(after[n:][:size]))
		}
	}
	var reader batch.Reader
	defer reader.Release()
	for b := content; len(b) > batch.HeaderSize; b = b[1:] {
		if b[batch.MagicPos] != 2 || int64(binary.BigEndian.Uint32(b[batch.LengthPos:])) > int64(len(b)) {
			continue
		}
		if e, err := batch.ReadEntry(b); err != nil || e.Codec == batch.None || batch.Verify(b) != nil {
			continue
		}
		_ = reader.Reset(b, 0) // after an error it has no records
		for record := (batch.Record{}); reader.Next(&record); {
			name, _ := record.Headers.Lookup(nameHeader)
			names = append(names, string(name))
		}
	}
	return names
}
