package refusal

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/internal/limits/recent"
	"gregor/wire"
)

type fixture struct {
	*Log
	now   time.Time
	lines bytes.Buffer
}

func newFixture() *fixture {
	f := &fixture{now: time.Unix(1_800_000_000, 0)}
	f.Log = NewLog(slog.New(slog.NewTextHandler(&f.lines, nil)), func() time.Time { return f.now })
	return f
}

func client(id string) api.Request {
	return api.Request{Request: &wire.Request{ClientID: id}, Principal: api.Anonymous()}
}

func TestWhatIsAProblem(t *testing.T) {
	for _, c := range []struct {
		name          string
		refusal       Refusal
		times         int
		pause         time.Duration
		marks, owners int // how many different ones take turns
		alarming      bool
	}{
		{name: "one large record", refusal: Refusal{Reason: TooLarge}, times: 1, alarming: true},
		{name: "a replaced instance with many requests", refusal: Refusal{Reason: Fenced}, times: 60, pause: time.Second},
		{name: "a deployment and its rollback", refusal: Refusal{Reason: Fenced}, times: 2, marks: 2, pause: time.Minute},
		{name: "a deployment every six minutes", refusal: Refusal{Reason: Fenced}, times: 9, marks: 9, pause: 6 * time.Minute},
		{name: "one fencing, seen by several clients", refusal: Refusal{Reason: Fenced}, times: 9, owners: 9},
		{name: "two instances", refusal: Refusal{Reason: Fenced}, times: 3, marks: 3, owners: 2, alarming: true},
		{name: "a fenced instance that runs on", refusal: Refusal{Reason: Fenced}, times: 130, pause: time.Second, alarming: true},
		{name: "a partition that is closed briefly", refusal: Refusal{Reason: Closed}, times: 100, pause: time.Second},
		{name: "a partition that stays closed", refusal: Refusal{Reason: Closed}, times: 130, pause: time.Second, alarming: true},
		{name: "a closed partition with acks=0", refusal: Refusal{Reason: Closed, Lost: true}, times: 1, alarming: true},
		{name: "a new leader with acks=0", refusal: Refusal{Reason: NotRetried, Lost: true}, times: 999, pause: time.Second},
		{name: "batches that may be split", refusal: Refusal{Reason: TooLarge, Splitting: MaySplit}, times: 50, marks: 50},
		{name: "batches that are split", refusal: Refusal{Reason: TooLarge, Splitting: Splits}, times: 50, marks: 50},
		{name: "splitting in vain", refusal: Refusal{Reason: TooLarge, Splitting: Splits}, times: 50, marks: 5, alarming: true},
	} {
		f := newFixture()
		for i := range c.times {
			f.now = f.now.Add(c.pause)
			c.refusal.Mark = int64(i % max(c.marks, 1))
			f.Add(client(fmt.Sprint(i%max(c.owners, 1))), c.refusal)
		}
		all := f.Recent()
		if c.refusal.Splitting == Splits && !c.alarming {
			if len(all) > 0 || f.lines.Len() > 0 {
				t.Errorf("%s: got %v and the log %q, want nothing", c.name, all, &f.lines)
			}
			continue
		}
		if got := Alarming(all, f.now); got != c.alarming {
			t.Errorf("%s: alarming is %t", c.name, got)
		}
		if Alarming(all, f.now.Add(Lasts)) {
			t.Errorf("%s: the problem does not end", c.name)
		}
		f.now = f.now.Add(Kept + time.Second)
		if all := f.Recent(); len(all) > 0 {
			t.Errorf("%s: %v is kept too long", c.name, all)
		}
	}
}

func TestMemoryAndLinesAreBounded(t *testing.T) {
	f, long := newFixture(), strings.Repeat("\x1b\n", 1000)
	for range 40 {
		f.Add(client("uploader"), Refusal{Reason: TooLarge, Topic: "scans"})
	}
	if lines := strings.Count(f.lines.String(), "\n"); lines != 1 || f.Recent()[0].Count != 40 {
		t.Errorf("got %d lines and %+v", lines, f.Recent())
	}
	for i := range 2 * recent.Remembered {
		f.Add(client(fmt.Sprint(i, long)), Refusal{Reason: Invalid, Topic: long, TransactionalID: long, Error: long})
	}
	all := f.Recent()
	if lines := strings.Count(f.lines.String(), "\n"); len(all) > recent.Remembered || lines > recent.LinesPerMinute {
		t.Errorf("got %d summaries and %d lines", len(all), lines)
	}
	if s := all[0]; len(s.ClientID+s.Topic+s.TransactionalID+s.Error) > 2048 || strings.ContainsAny(s.Error, "\x1b\n") {
		t.Errorf("got %q", fmt.Sprint(s.Key, s.Error))
	}
}
