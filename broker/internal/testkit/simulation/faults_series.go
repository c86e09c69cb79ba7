package simulation

import (
	"context"
	"sync"
	"time"
)

// keepDoing calls do again and again in another goroutine, until the returned function ends its context.
func (r *run) keepDoing(do func(lasts context.Context)) (end func()) {
	lasts, cancel := context.WithCancel(r.ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for lasts.Err() == nil {
			do(lasts)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// beginFlapping ends and starts a node again and again, so that each fault meets clients that are recovering from the
// last. Until its end, nothing else may touch the node.
func (r *run) beginFlapping(n *node) func() {
	alone, random := r.isAlone(), r.fork()
	crash, down, up := oneOf(random, r.kill, r.cutPower), 4*time.Second, 8*time.Second
	endDropping := func() {}
	if alone {
		crash, down, up = r.kill, time.Second, 5*time.Second
		endDropping = r.beginDroppedResponses(n)
	}
	end := r.keepDoing(func(lasts context.Context) {
		r.journal.printf("%s goes down", n.name())
		if clean := random.IntN(2) == 0; clean && alone && n.process.serving.Load() {
			r.shutDown(n)
		}
		crash(n)
		sleep(lasts, upTo(random, down))
		r.start(n)
		sleep(lasts, upTo(random, up))
		r.wakeClients()
		sleep(lasts, upTo(random, rushTime))
	})
	return func() {
		end()
		endDropping()
	}
}

// beginMovingLeaders gives the partitions of the readers another leader every second, while a node is killed now and
// then.
func (r *run) beginMovingLeaders(n *node) func() {
	for i := 0; i < 20 && r.pass(r.between(0, 2*time.Second)); i++ {
		switch {
		case r.random.IntN(4) > 0:
		case n.process == nil:
			r.starting(n)()
		default:
			r.kill(n)
		}
		if r.readers != nil {
			r.readers.MoveLeaders()
		}
	}
	return r.starting(n)
}

// beginTopicsWhileDown replaces a topic by another of the same name, of which the node must not serve the old records.
func (r *run) beginTopicsWhileDown(n *node) func() {
	r.kill(n)
	r.sleep(r.between(0, 5*time.Second))
	old := pick(r.random, r.live)
	r.retire(old)
	r.remove(old.name)
	r.createDrawn(standardTopic(old.name, 1+r.random.Int32N(3)))
	return r.starting(n)
}

func (r *run) beginStorm(*node) func() {
	r.overlapFaults(12)
	return func() {}
}

// overlapFaults lets crashes, cuts and hanging disks overlap on any number of nodes. Some have not ended when it
// returns.
func (r *run) overlapFaults(count int) {
	for range count {
		r.stepsInRound++
		name := oneOf(r.random, "kill", "power-cut", "hung-syncs", "one-way-cut", "cut-link", "cut-link")
		r.beginFault(step{fault: name, hold: r.between(0, 20*time.Second)})
		r.pass(r.between(0, 4*time.Second))
	}
}
