package lockout

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errWrong = errors.New("wrong password")

func TestAttemptsInHalfAnHour(t *testing.T) {
	for _, c := range []struct {
		policy         Policy
		refusals, want int
	}{{Essential, 1, 376}, {Remote, 1, 34}, {Account, 1, 2}, {Account, 2, 1}, {Account, 0, 1800}} {
		synctest.Test(t, func(t *testing.T) {
			var g Guard
			var attempts int
			for range 1800 {
				err := g.Try(t.Context(), Login{Policy: c.policy}, func() (int, error) {
					attempts++
					return c.refusals, errWrong
				})
				if !errors.Is(err, errWrong) {
					t.Fatalf("got %v", err)
				}
				<-time.After(time.Second)
			}
			if attempts > c.want || attempts < c.want-c.want/100 {
				t.Errorf("%+v: got %d attempts", c, attempts)
			}
		})
	}
}

func TestConcurrentLoginsCostAnAccountOneFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Guard
		var attempts atomic.Int32
		var logins sync.WaitGroup
		old := Login{Policy: Account, Credential: "old"}
		for range 20 {
			logins.Go(func() {
				_ = g.Try(t.Context(), old, func() (int, error) {
					attempts.Add(1)
					<-time.After(time.Second)
					return 1, errWrong
				})
			})
		}
		logins.Wait()
		if attempts.Load() != 1 || !errors.Is(g.Check(old), ErrPaused) {
			t.Errorf("got %d attempts and %v", attempts.Load(), g.Check(old))
		}
		if err := g.Check(Login{Policy: Account, Credential: "new"}); err != nil {
			t.Errorf("a changed credential gets %v", err)
		}
	})
}
