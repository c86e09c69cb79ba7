package moves

import "strings"

// Only the command replays dead letters, so the application cannot. These tests give the operator a queue for that.
const replayedQueue = "replayed"

// replayOneJob lets a job fail, replays it and finishes it.
func (s *site) replayOneJob() {
	s.command("queue", "create", replayedQueue)
	s.command("produce", replayedQueue, s.app.writeProperties(map[string]string{"job": "1"}))
	s.command("consume", replayedQueue, "--share", replayedQueue, "--count", "1", "--ack", "reject")
	s.command("consume", "dlq."+replayedQueue, "--count", "1")
	s.command("queue", "replay", replayedQueue)
	s.command("consume", replayedQueue, "--share", replayedQueue, "--count", "1")
}

// checkNothingIsReplayed requires that the progress of that replay is still known.
func (s *site) checkNothingIsReplayed() {
	s.app.t.Helper()
	jobs := func() int { return strings.Count(s.command("consume", replayedQueue, "--to", "end"), "job=1") }
	before := jobs()
	s.command("queue", "replay", replayedQueue)
	if after := jobs(); after != before {
		s.app.t.Fatalf("a dead letter was replayed again: the queue had %d jobs, and has %d", before, after)
	}
}
