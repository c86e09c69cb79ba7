package isr_test

import (
	"testing"

	"gregor/broker/internal/replication/isr"
)

func TestStalledFollowerLeavesIfEnoughRemain(t *testing.T) {
	for minISR, want := range map[int][]int32{2: {0, 1}, 3: nil} {
		s := newScript(t, minISR, 0, 1, 2)
		s.fetch(1, 10)
		s.fetch(2, 10)
		s.health[2] = isr.Stalled
		s.want("nobody waits for it")
		s.End++
		s.fetch(1, 11)
		s.want("a producer waits for it", want...)
	}
}

func TestRecoveringFollowerJoinsOnlyIfItIsNeeded(t *testing.T) {
	s := newScript(t, 2, 0, 1)
	s.health[2] = isr.Recovering
	s.fetch(1, 10)
	s.fetch(2, 10)
	s.want("two others store records")
	s.health[1] = isr.Stalled
	s.want("one of them has stalled", 0, 1, 2)
}
