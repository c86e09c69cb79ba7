package coordinator

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBarrierOpensByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Barrier
		began := time.Now()
		open := b.Close(time.Second, func() {})
		if err := b.Wait(t.Context()); err != nil || time.Since(began) != time.Second || open() {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestWaitingStepsPassBetweenTwoPauses(t *testing.T) {
	var b Barrier
	passed := false
	var step func()
	step = func() { b.Pass(func() { passed = true }, step) }
	first := b.Close(time.Hour, func() {})
	step()
	if passed {
		t.Fatal("a step has passed the closed barrier")
	}
	second := b.Close(time.Hour, func() {})
	if !passed || first() || !second() {
		t.Errorf("passed: %v", passed)
	}
}
