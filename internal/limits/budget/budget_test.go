package budget

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestBudget(t *testing.T) {
	b := Budget{Limit: 100}
	first, favored := &Waiter{}, &Waiter{}
	if !b.Acquire(first, 60) || first.favored {
		t.Fatal("the first request has room")
	}
	if !b.Acquire(favored, 60) || !favored.favored || b.used.Load() != 120 {
		t.Fatal("nobody waits and no request is favored: the second one may overdraw")
	}
	if !b.Try(favored, 1000) || b.Try(first, 1) {
		t.Fatal("the favored request goes on overdrawing, others do not")
	}
	b.Release(1000)
	var woken []int
	second, third := &Waiter{Wake: func() { woken = append(woken, 2) }}, &Waiter{Wake: func() { woken = append(woken, 3) }}
	if b.Acquire(second, 500) || b.Acquire(third, 1) {
		t.Fatal("nothing is left")
	}
	b.Release(60)
	if b.Release(1); len(woken) > 0 { // 59 of 100 are used, which is not enough for the second, and the third is behind it
		t.Fatalf("woken %v", woken)
	}
	b.Release(59)
	b.Leave(favored)
	if fmt.Sprint(woken) != "[2 3]" && fmt.Sprint(woken) != "[2]" || !second.favored {
		t.Fatalf("woken %v: the first in the queue is the next to be favored", woken)
	}
	b.Leave(second) // it does not know of its grant: that goes back and lets the third in
	if fmt.Sprint(woken) != "[2 3]" || b.used.Load() != 1 || second.favored || !b.Granted(third) || b.Granted(third) {
		t.Fatalf("woken %v, used %d", woken, b.used.Load())
	}
	b.Release(1)
	b.Leave(third)
	if b.used.Load() != 0 || b.waiting.Load() != 0 {
		t.Fatalf("used %d, waiting %d at the end", b.used.Load(), b.waiting.Load())
	}
}

// TestBudgetUnderContention has requests that grow step by step, more than fit at once. All come to their end, and the
// bound holds: used is never more than the limit and the favored request, here 100 and 171.
func TestBudgetUnderContention(t *testing.T) {
	b := Budget{Limit: 100}
	var most atomic.Int64
	var wg sync.WaitGroup
	for range 6 {
		wg.Go(func() {
			ch := make(chan struct{}, 1)
			for i := range 2000 {
				w := &Waiter{Wake: func() { ch <- struct{}{} }}
				held := int64(0)
				for step := range 3 {
					n := int64(1 + i%25<<step)
					if !b.Acquire(w, n) {
						<-ch
						if i%7 == 0 {
							break // and does not know of it
						}
						if !b.Granted(w) {
							t.Error("woken without a grant")
						}
					}
					held += n
					for used := b.used.Load(); ; {
						if old := most.Load(); old >= used || most.CompareAndSwap(old, used) {
							break
						}
					}
				}
				b.Release(held)
				b.Leave(w)
			}
		})
	}
	wg.Wait()
	if b.used.Load() != 0 || b.waiting.Load() != 0 || len(b.queue) != 0 || b.favored != nil {
		t.Errorf("used %d, waiting %d, queue %d, favored %v at the end", b.used.Load(), b.waiting.Load(), len(b.queue), b.favored)
	}
	if most.Load() > 100+3+24*7 {
		t.Errorf("used %d of 100: more than one request too much", most.Load())
	}
}

func TestLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Budget{Limit: 100}
		first, favored, late, gone := b.Lease(), b.Lease(), b.Lease(), b.Lease()
		if !first.Grow(t.Context(), 60) || !favored.Grow(t.Context(), 500) {
			t.Fatal("one request may exceed the limit")
		}
		ctx, cancel := context.WithCancel(t.Context())
		results := make(chan bool, 2)
		go func() { results <- gone.Grow(ctx, 1) }()
		synctest.Wait()
		go func() { results <- late.Grow(t.Context(), 200) }()
		cancel()
		if <-results {
			t.Fatal("got memory although none is left")
		}
		favored.Shrink(50)
		if synctest.Wait(); b.Waiting() != 1 {
			t.Fatal("a second request exceeds the limit")
		}
		favored.Shrink(40) // within the limit again, so the next one is favored
		if !<-results || b.Used() != 300 {
			t.Fatalf("used %d", b.Used())
		}
		for _, l := range []*Lease{&first, &favored, &late, &gone, &late} {
			l.Release()
		}
		if b.Used() != 0 || b.favored != nil {
			t.Fatalf("used %d at the end", b.Used())
		}
	})
}
