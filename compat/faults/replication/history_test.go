package replication

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// rule is a promise of the cluster.
type rule string

const (
	ruleAcknowledged rule = "a record acknowledged with acks=all stays at its offset"
	ruleStable       rule = "what a consumer has read never changes"
	ruleComplete     rule = "a consumer is given every record"
	ruleSynced       rule = "acknowledged records are on the disks of min.insync.replicas brokers"
	ruleOrder        rule = "an idempotent producer's records are stored once and in order"
	ruleTransaction  rule = "a transaction is visible as a whole or not at all"
	ruleCommit       rule = "a committed offset never goes back"
	ruleOneLeader    rule = "a leader epoch has one leader"
	ruleLogStart     rule = "the log start offset is what DeleteRecords set"
	ruleNoErrors     rule = "clients that retry see no error"
)

// record is a record in a log. Its value starts with the name of its writer and a number.
type record struct {
	offset     int64
	key, value string
}

func (r record) writer() (name string, number int) {
	_, _ = fmt.Sscan(r.value, &name, &number) // a value of another form gives a writer that nobody knows
	return name, number
}

func (r record) String() string {
	name, number := r.writer()
	return fmt.Sprintf("%s #%d at offset %d", name, number, r.offset)
}

// outcome is what a producer knows about its transaction.
type outcome string

const (
	committed outcome = "committed"
	aborted   outcome = "aborted" // or never ended: the producer did not ask for a commit
	inDoubt   outcome = "in doubt"
)

// history is what the clients were told. Its fields may be read without the lock once the clients have stopped.
type history struct {
	mu            sync.Mutex
	acknowledged  map[partition][]record // with acks=all, outside transactions
	acksOne       map[partition][]record
	read          map[partition][]record // by the reader of everything, in order
	readCommitted map[partition][]record // by the reader of transactions, in order
	transactions  []outcome              // by number
	logStarts     map[partition]bounds
	leaders       map[leadership]int32
	progress      map[string]time.Time // when each client began the latest thing that succeeded
	lastErrors    map[string]string    // by client
	counts        map[string]int
	violations    map[rule][]string
}

// bounds are the highest offset that was confirmed, and the highest that was asked for.
type bounds struct{ confirmed, requested int64 }

type leadership struct {
	partition
	epoch int32
}

func newHistory() *history {
	return &history{
		acknowledged: map[partition][]record{}, acksOne: map[partition][]record{},
		read: map[partition][]record{}, readCommitted: map[partition][]record{},
		logStarts: map[partition]bounds{}, leaders: map[leadership]int32{}, progress: map[string]time.Time{},
		lastErrors: map[string]string{}, counts: map[string]int{}, violations: map[rule][]string{},
	}
}

// update runs f with the lock held.
func (h *history) update(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *history) count(what string, n int) { h.update(func() { h.counts[what] += n }) }

func (h *history) succeeded(client string, began time.Time) {
	h.update(func() { h.progress[client] = began })
}

// failed keeps an error that breaks no rule, to explain a client that is stuck.
func (h *history) failed(client string, err error) {
	h.update(func() { h.lastErrors[client] = time.Now().Format("15:04:05.000 ") + err.Error() })
}

func (h *history) sawLeader(p partition, epoch, leader int32) {
	if epoch < 0 || leader < 0 {
		return
	}
	var before int32
	var known bool
	h.update(func() {
		before, known = h.leaders[leadership{p, epoch}]
		h.leaders[leadership{p, epoch}] = leader
	})
	if known && before != leader {
		h.violate(ruleOneLeader, "brokers %d and %d led %v in epoch %d", before, leader, p, epoch)
	}
}

// progressSince returns an error unless each client whose name has the prefix has completed something that it began
// after the given time.
func (h *history) progressSince(since time.Time, prefix string) error {
	var stuck []string
	h.update(func() {
		for client, began := range h.progress {
			if strings.HasPrefix(client, prefix) && began.Before(since) {
				stuck = append(stuck, fmt.Sprintf("%s (last error: %s)", client, cmp.Or(h.lastErrors[client], "none")))
			}
		}
	})
	if len(stuck) > 0 {
		slices.Sort(stuck)
		return fmt.Errorf("no progress of %s", strings.Join(stuck, ", "))
	}
	return nil
}

func (h *history) violate(r rule, format string, args ...any) {
	text := time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...)
	h.update(func() { h.violations[r] = append(h.violations[r], text) })
}

// verdict returns the first violations of each rule as an error.
func (h *history) verdict() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.violations) == 0 {
		return nil
	}
	var b strings.Builder
	for _, r := range slices.Sorted(maps.Keys(h.violations)) {
		all := h.violations[r]
		fmt.Fprintf(&b, "\n%d violations of %q:\n\t%s", len(all), r, strings.Join(all[:min(len(all), 8)], "\n\t"))
	}
	return fmt.Errorf("the cluster broke its promises:%s", &b)
}

func (h *history) summary() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	parts := []string{
		fmt.Sprint("records acknowledged with acks=all: ", total(h.acknowledged)),
		fmt.Sprint("with acks=1: ", total(h.acksOne)),
		fmt.Sprint("read: ", total(h.read)),
		fmt.Sprint("leader epochs seen: ", len(h.leaders)),
	}
	for _, what := range slices.Sorted(maps.Keys(h.counts)) {
		parts = append(parts, fmt.Sprint(what, ": ", h.counts[what]))
	}
	return strings.Join(parts, "; ")
}

func total(records map[partition][]record) (n int) {
	for _, list := range records {
		n += len(list)
	}
	return n
}
