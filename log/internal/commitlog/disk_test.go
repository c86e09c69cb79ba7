package commitlog

import (
	"testing"
	"testing/synctest"
	"time"
)

// volume is a disk with a fixed latency and bandwidth.
type volume struct {
	latency time.Duration
	mbps    float64
}

func (v volume) transfer(bytes int) time.Duration {
	return time.Duration(float64(bytes) / v.mbps * float64(time.Microsecond))
}

// run has a client keep window bytes waiting for the given time, and returns the share of that time in which they took
// the commit log. It runs in a bubble.
func (v volume) run(d *diskModel, window int, duration time.Duration) (share float64) {
	const frames = 4
	var inCommitLog time.Duration
	for end := time.Now().Add(duration); time.Now().Before(end); {
		if d.prefersSync(int64(window), int64(window)) {
			took := max(2*v.latency+v.transfer(window/8), v.transfer(window/2))
			d.noteSync(2 * took)
			time.Sleep(took)
			continue
		}
		took := max(v.latency, v.transfer(2*window))
		for range frames {
			d.noteWrite(window/frames, load{frames - 1, window - window/frames}, took)
		}
		time.Sleep(took)
		inCommitLog += took
	}
	return inCommitLog.Seconds() / duration.Seconds()
}

func newModel(v volume) *diskModel {
	d := new(diskModel)
	d.noteHeaderWrite(v.latency)
	return d
}

func TestAppendsTakeTheFasterWay(t *testing.T) {
	for name, c := range map[string]struct {
		volume
		window    int
		commitLog bool
	}{
		"a few batches on a cloud volume": {volume{time.Millisecond, 250}, 320 << 10, true},
		"bulk on a cloud volume":          {volume{time.Millisecond, 250}, 1 << 20, false},
		"bulk with bandwidth to spare":    {volume{2 * time.Millisecond, 2000}, 1 << 20, true},
		"a few batches on a thin volume":  {volume{time.Millisecond, 50}, 320 << 10, false},
		"small records on a thin volume":  {volume{time.Millisecond, 5}, 40 << 10, true},
		"bulk on a local disk":            {volume{100 * time.Microsecond, 2000}, 4 << 20, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newModel(c.volume)
			c.run(d, c.window, time.Second)
			if share := c.run(d, c.window, time.Minute); c.commitLog && share < 0.95 || !c.commitLog && share > 0.05 {
				t.Errorf("%s: the commit log is used for %.2f of the time", name, share)
			}
		})
	}
}

func TestChoiceFollowsADiskThatChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const window = 320 << 10
		normal, throttled := volume{time.Millisecond, 250}, volume{time.Millisecond, 50}
		d := newModel(normal)
		normal.run(d, window, time.Second)
		for range maxInFlight {
			d.noteWrite(window/4, load{2, window / 2}, 10*time.Second)
		}
		if share := normal.run(d, window, time.Second); share < 0.5 {
			t.Errorf("after one stall the commit log is used for %.2f of the time", share)
		}
		throttled.run(d, window, time.Second)
		if share := throttled.run(d, window, time.Second); share > 0.1 {
			t.Errorf("on the throttled disk the commit log is used for %.2f of the time", share)
		}
		normal.run(d, window, time.Minute)
		if share := normal.run(d, window, time.Second); share < 0.95 {
			t.Errorf("after the throttle the commit log is used for %.2f of the time", share)
		}
	})
}

func TestSmallWritesOverlapOnlyOnASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			latency, sinceLast time.Duration
			size               int
			want               bool
		}{
			{time.Millisecond, overlapSpacing, 1 << 10, true},
			{time.Millisecond, overlapSpacing / 2, 1 << 10, false},
			{time.Millisecond, 0, 15 << 10, true},
			{200 * time.Microsecond, time.Second, 15 << 10, false},
			{200 * time.Microsecond, 0, 64 << 10, true},
		} {
			d := newModel(volume{latency: c.latency})
			d.noteStart(time.Now())
			d.noteStart(time.Now())
			time.Sleep(c.sinceLast)
			if got := d.worthOverlapping(c.size, 1); got != c.want {
				t.Errorf("%+v: %v", c, got)
			}
		}
	})
}

// A volume whose operations are used up ends one write after the other, so that an overlap only adds to each wait.
func TestOverlapFollowsTheDisksQueue(t *testing.T) {
	const latency, throttled = time.Millisecond, 3 * time.Millisecond
	d := newModel(volume{latency: latency})
	// averageAhead writes as many small frames at a time as the model allows.
	averageAhead := func(took func(ahead int) time.Duration) float64 {
		const writes = 1000
		sum := 0
		for range writes {
			ahead := 0
			for ahead+1 < maxInFlight && d.worthOverlapping(16<<10, ahead+1) {
				ahead++
			}
			d.noteWrite(16<<10, load{ahead, ahead * 16 << 10}, took(ahead))
			sum += ahead
		}
		return float64(sum) / writes
	}
	if n := averageAhead(func(ahead int) time.Duration { return throttled * time.Duration(ahead+1) }); n > 0.25 {
		t.Errorf("on the throttled volume a write has %.2f others ahead", n)
	}
	if !d.worthOverlapping(bulkBytes, 1) {
		t.Error("a large frame has to wait")
	}
	if n := averageAhead(func(int) time.Duration { return latency }); n < maxInFlight-2 {
		t.Errorf("after the throttle a write has %.2f others ahead", n)
	}
}
