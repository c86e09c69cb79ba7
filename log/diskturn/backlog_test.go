package diskturn

import (
	"sync/atomic"
	"testing"
	"time"
)

// chase is a job that follows a log.
type chase struct {
	backlog int64        // at the start
	arrives atomic.Int64 // bytes per second
	// pause is what the job waits for something else after each step.
	pause time.Duration
}

func (s *scene) chase(j job, c *chase) {
	step, left, at := j.start(s, j.work), c.backlog, time.Now()
	s.repeat(func() {
		left += int64(time.Since(at).Seconds() * float64(c.arrives.Load()))
		at = time.Now()
		if left <= 0 {
			time.Sleep(10 * time.Millisecond)
			return
		}
		s.Behind(j.work, "a-0", left)
		left -= step()
		time.Sleep(c.pause)
	})
}

func (s *scene) losing(work Work) int64 {
	if saturation := s.Stats().Saturation; saturation != nil {
		return saturation.Losing[work]
	}
	return 0
}

func smallVolume() volume {
	return volume{latency: 10 * time.Millisecond, bandwidth: 30 * megabyte, spread: evenSpread}
}

func TestWorkThatLosesIsNamedUntilTheDiskHasRoom(t *testing.T) {
	for _, j := range jobs() {
		for advice, follow := range map[string]func(*scene, *chase){
			"more bandwidth": func(s *scene, _ *chase) {
				s.queue.Lock()
				defer s.queue.Unlock()
				s.bandwidth *= 3
			},
			"fewer records": func(_ *scene, c *chase) { c.arrives.Store(5 * megabyte) },
		} {
			play(t, smallVolume(), func(t *testing.T, s *scene) {
				s.produceEvery(20*time.Millisecond, 10*megabyte, 2)
				c := &chase{backlog: 1000 * megabyte}
				c.arrives.Store(25 * megabyte)
				s.chase(j, c)
				time.Sleep(61 * time.Second)
				if rate := s.losing(j.work); rate < 4*megabyte || rate > 15*megabyte {
					t.Errorf("%s gets at most 20 of 25 MB/s, and is said to lose %d bytes/s", j.name, rate)
				}
				follow(s, c)
				time.Sleep(2 * periodLength)
				if rate := s.losing(j.work); rate != 0 {
					t.Errorf("with %s, %s is still said to lose %d bytes/s", advice, j.name, rate)
				}
			})
		}
	}
}

func TestWorkIsNotSaidToLoseUnlessTheDiskIsTheCause(t *testing.T) {
	fetches, appends, uploads := jobs()[0], jobs()[1], jobs()[3]
	for _, c := range []struct {
		name             string
		job              job
		backlog, arrives int64
		pause            time.Duration
		idle, saturated  bool
	}{
		{name: "no producers", job: fetches, arrives: 40 * megabyte, idle: true},
		{name: "a short burst", job: appends, backlog: 200 * megabyte, arrives: megabyte},
		{name: "a mirror that keeps up", job: appends, arrives: 5 * megabyte},
		{name: "a throttled reassignment", job: appends, arrives: 10 * megabyte, pause: 200 * time.Millisecond},
		{name: "a slow consumer or a quota", job: fetches, arrives: 10 * megabyte, pause: 200 * time.Millisecond},
		{name: "a slow remote store", job: uploads, arrives: 10 * megabyte, pause: 15 * time.Millisecond},
		{name: "a long replay that gains", job: fetches, backlog: 1e12, arrives: 5 * megabyte, saturated: true},
	} {
		play(t, smallVolume(), func(t *testing.T, s *scene) {
			if !c.idle {
				s.produceEvery(20*time.Millisecond, 10*megabyte, 2)
			}
			work := &chase{backlog: c.backlog, pause: c.pause}
			work.arrives.Store(c.arrives)
			s.chase(c.job, work)
			for range 9 {
				time.Sleep(periodLength)
				if got := s.Stats().Saturation; got != nil && (!c.saturated || got.Losing[c.job.work] > 0) {
					t.Errorf("%s is reported as %+v", c.name, got)
				}
			}
		})
	}
}

func TestAChangeInTheSizeOfRecordsIsNoGrowth(t *testing.T) {
	play(t, smallVolume(), func(t *testing.T, s *scene) {
		s.produceEvery(20*time.Millisecond, 10*megabyte, 2)
		s.work(Replication, 4)
		for i := range int64(70) {
			s.Copied(Replication, "a-0", int(1000+100*i), 1, 1e9-i)
			time.Sleep(time.Second)
		}
		if rate := s.losing(Replication); rate != 0 || !s.Limits(Replication) {
			t.Errorf("it loses %d bytes/s, and is limited: %v", rate, s.Limits(Replication))
		}
	})
}
