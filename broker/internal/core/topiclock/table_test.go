package topiclock

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// acquire calls lock in the background and returns once it has succeeded or blocked.
func acquire(lock func() func()) chan func() {
	done := make(chan func(), 1)
	go func() { done <- lock() }()
	synctest.Wait()
	return done
}

func TestWaiterDoesNotBlockItsOtherTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		unlockA := table.Lock("a.x")
		both := acquire(func() func() { return table.Lock("a_x", "b", "b") })
		unlockB := table.Lock("b")
		unlockA()
		synctest.Wait()
		// Having been overtaken once, the waiter has its place in both queues.
		late := acquire(func() func() { return table.Lock("a.x") })
		if len(both) > 0 || len(late) > 0 {
			t.Fatal("a lock was granted out of turn")
		}
		unlockB()
		(<-both)()
		(<-late)()
		if len(table.last) > 0 || len(table.Busy()) > 0 {
			t.Errorf("left behind: %v", table.last)
		}
	})
}

func TestLockAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		unlock := table.Lock("a")
		all := acquire(table.LockAll)
		if len(all) > 0 {
			t.Fatal("LockAll did not wait")
		}
		unlock()
		unlock = <-all
		other := acquire(func() func() { return table.Lock("new") })
		if len(other) > 0 {
			t.Fatal("Lock did not wait")
		}
		unlock()
		(<-other)()
	})
}

func TestTryLockRetriesAndIsNotStarved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		var locked, retried []string
		try := func() (unlock func()) {
			locked, unlock = table.TryLock([]string{"a", "b"}, "job", func(job string) { retried = append(retried, job) })
			return unlock
		}
		unlock := table.Lock("a")
		try()()
		try()()
		unlock()
		if !slices.Equal(locked, []string{"b"}) || !slices.Equal(retried, []string{"job"}) {
			t.Errorf("locked %v, retried %v", locked, retried)
		}
		unlock = table.Lock("a")
		time.Sleep(maxPostponement)
		waiting := acquire(try)
		unlock()
		if (<-waiting)(); len(locked) != 2 {
			t.Errorf("locked only %v after %v", locked, maxPostponement)
		}
	})
}
