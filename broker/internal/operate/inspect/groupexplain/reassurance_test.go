package groupexplain

import (
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/operate/inspect/groupview"
)

func TestHealthyDoesNotHideUnreadRecords(t *testing.T) {
	const s, m = time.Second, time.Minute
	share := func(f *facts) { f.view.Type, f.commits = "share", nil }
	expired := func(f *facts) { f.backlog.ExpiredLocks = 10 }
	withoutCommit := func(records int64) func(*facts) {
		return alsoReading(consumer(0, 0, 0, func(f *facts) {
			p := &f.view.Partitions[0]
			p.Offset, p.Lag, p.End, f.commits = nil, groupview.Lag{}, &records, nil
		}))
	}
	const (
		unfinished = "orders-0 has 30 unfinished records"
		leftOut    = "no offset in orders-1, so its lag leaves out 50 records"
	)
	for name, tt := range map[string]struct {
		facts *facts
		want  Verdict
		text  string
		notes int
	}{
		"locks expire":             {consumer(30, 70*s, 0, share, expired, finishing(0)), Unknown, unfinished, 1},
		"locks expire, no rate":    {consumer(30, 70*s, 0, share, expired), Unknown, "not been measured", 1},
		"one worker was lost":      {consumer(30, 70*s, 0, share, expired, finishing(2)), Behind, "will catch up", 1},
		"a new job after the loss": {consumer(1, s, 0, share, expired, finishing(0)), Healthy, "keeps up", 1},
		"a long job":               {consumer(30, 70*s, 0, share, finishing(0)), Unknown, unfinished, 0},

		"skipped":         {consumer(0, 0, s, withoutCommit(50)), Unknown, leftOut, 1},
		"skipped, busy":   {consumer(5, s, s, withoutCommit(50)), Unknown, leftOut, 1},
		"just assigned":   {consumer(0, 0, s, withoutCommit(50), restarting(s)), Unknown, leftOut, 0},
		"backfill":        {consumer(9000, 5*m, s, producing(25), withoutCommit(50)), Behind, "will catch up", 1},
		"empty partition": {consumer(0, 0, s, withoutCommit(0)), Healthy, "it has read everything.", 0},
	} {
		e := tt.facts.explanation()
		if e.Verdict != tt.want || !strings.Contains(e.Consumers[0].Text, tt.text) || len(e.Notes) != tt.notes {
			t.Errorf("%s: got %s, want %s with %q and %d notes: %q", name, e.Verdict, tt.want, tt.text, tt.notes, e.Summary)
		}
		if trouble, ok := tt.facts.trouble(); ok {
			t.Errorf("%s: health has %+v", name, trouble)
		}
	}
}

func TestAWaitWhoseStartWasNotSeenIsALowerBound(t *testing.T) {
	const m = time.Minute
	for name, f := range map[string]*facts{
		"stuck": consumer(9, 10*m, 18*m),
		"slow":  consumer(9000, 10*m, time.Second, producing(150)),
		"gone":  consumer(9, 10*m, 18*m, func(f *facts) { f.Members = nil }),
	} {
		for unseen, want := range map[bool]string{false: "for 10 min", true: "for at least 10 min"} {
			flow := f.flows[orders]
			flow.unseen = unseen
			f.flows[orders] = flow
			if got := f.explanation().Consumers[0].Text; !strings.Contains(got, want) {
				t.Errorf("%s: %q lacks %q", name, got, want)
			}
		}
	}
}

func TestCrashLoopThatAdvancesInOtherPartitions(t *testing.T) {
	const m, left = time.Minute, grouphistory.Left
	advancing := alsoReading(consumer(0, 0, m))
	joining := func(f *facts) {
		f.Members = []grouphistory.MemberStatus{{Member: app, Parked: true, Session: m}}
		f.History.Cause(ago(time.Second), grouphistory.Event{Kind: grouphistory.Joined, Member: app})
	}
	otherTopic := func(f *facts) {
		p := &f.view.Partitions[1]
		commit := f.commits[key(p)]
		delete(f.commits, key(p))
		p.Topic = "payments"
		f.commits[key(p)] = commit
	}
	crashing := leaving(left, 4, 3, 2, 1)
	for name, tt := range map[string]struct {
		facts *facts
		stuck bool
	}{
		"between its runs":        {consumer(9, 30*m, 30*m, advancing, crashing), true},
		"while it joins":          {consumer(9, 30*m, 30*m, advancing, crashing, joining), true},
		"a job with pauses":       {consumer(9, 30*m, 30*m, advancing, leaving(left, 13, 8, 3)), false},
		"a job that left a topic": {consumer(9, 30*m, 30*m, advancing, otherTopic, crashing), false},
		"a retry that is not due": {consumer(9, 9*m, 30*m, advancing, waited(10*m, 0), crashing), false},
	} {
		if got, _ := tt.facts.trouble(); (got.Problem == string(Stuck)) != tt.stuck {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
