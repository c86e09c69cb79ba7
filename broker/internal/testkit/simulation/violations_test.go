//go:build simulation

package simulation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/testkit/memstore"
	"gregor/internal/protocol"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
)

// addNodeWithRecord adds a node without a process, whose replica of a-0 has one acknowledged record in one segment.
func (r *run) addNodeWithRecord(t *testing.T) (*entry, storedFile) {
	h := r.live[0].all[0]
	h.lastOfKey = map[string]int{}
	e, name := h.add("key", []byte("value"), visible)
	e.offset = 0
	var builder batch.Builder
	builder.Reset(batch.Options{})
	builder.Append(e.sent.UnixMilli(), []byte(e.key), []byte("value"), name)
	content, err := builder.Finish(nil)
	if err != nil {
		t.Fatal(err)
	}
	files := crashfs.New()
	segment := storedFile{disk: files, path: "/gregor-simulated/a-0/00000000000000000000.log"}
	if err := files.MkdirAll("/gregor-simulated/a-0"); err != nil {
		t.Fatal(err)
	}
	file, err := files.Create(segment.path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(file.Close(), segment.write(content)); err != nil {
		t.Fatal(err)
	}
	r.nodes = []*node{{dir: "/gregor-simulated", logDirs: []string{"/gregor-simulated"}, disk: &disk{stored: files}}}
	return e, segment
}

func TestARecordThatMustGoFailsARunIfItStays(t *testing.T) {
	for want, await := range map[error]func(*run, *entry){
		ErrNotErased: func(r *run, e *entry) {
			e.trimmed = true
			r.draw.diskSize = 8 << 20 // a tight disk is no excuse
			r.store = memstore.New()
			r.awaitErased()
		},
		ErrWorkUndone: func(r *run, e *entry) {
			// The cluster is not whole, which is no excuse without a full disk.
			r.awaitWork([]owedWork{{job: "retention", node: r.nodes[0], history: r.live[0].all[0], witness: e}}, "in a test")
		},
	} {
		for _, stays := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				r := newJudgedRun(t, nil)
				e, segment := r.addNodeWithRecord(t)
				if !stays {
					time.AfterFunc(time.Minute, func() { r.check(segment.remove()) })
				}
				await(r, e)
				if got := context.Cause(r.ctx); (stays && !errors.Is(got, want)) || (!stays && got != nil) {
					t.Errorf("%v: the record stays: %t, and the violation is %v", want, stays, got)
				}
			})
		}
	}
}

func TestAReaderIsOutOfRangeOnlyIfItHasMissedARecord(t *testing.T) {
	for position, want := range map[int64]error{0: nil, 1: ErrNeedlessReset} {
		r := newJudgedRun(t, nil)
		h := r.live[0].all[0]
		h.entries = []*entry{{offset: 0, sent: time.Now()}, {offset: 1, sent: time.Now()}}
		h.trimRequested = 1
		c := &consumer{topic: r.live[0], positions: map[int32]int64{0: position}}
		if err := c.checkMissed(h); !errors.Is(err, want) {
			t.Errorf("at offset %d: got %v, want %v", position, err, want)
		}
	}
}

func TestATransactionHangsOnlyAfterALoss(t *testing.T) {
	for elected, want := range map[bool]error{true: nil, false: ErrNeedlessHang} {
		r := newJudgedRun(t, nil)
		r.draw.workloads = []workload{firstTransactions}
		h := r.live[0].all[0]
		h.setbacks.elected = elected
		r.check(r.checkHanging(r.live[0], h, protocol.Transaction{}))
		if got := context.Cause(r.ctx); !errors.Is(got, want) {
			t.Errorf("after an unclean election: %t: got %v, want %v", elected, got, want)
		}
	}
}
