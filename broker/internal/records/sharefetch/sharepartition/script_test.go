package sharepartition

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
)

// A script has one event a line, then "=>" and what it must return. Ranges are "3-5" or "3".
//
//	log 0-4 5c 6-9s            the batches of the log; c is Control and s is Skipped
//	set limit 3                also locks, batchsize, deadletters, renew, recordlimit, backoff and maxbackoff
//	load 2 4-5:acked:1         the stored start offset and batches
//	fetch a 10                 member and MaxRecords; reads from NextOffset, or from a fourth word
//	ack a 0-4:accept 5-6:1,3   ranges with a type, or with the numbers of one for each offset
//	ok 1, fail 1               the outcome of a write
//	tick 30, leave a, logstart 7, lettered 3-4, start, deadline, idle
//
// A write is shown as "w1(start+complete batches)", and acquired records as "0-4#1" with their delivery count.
type script struct {
	t      *testing.T
	p      *Partition
	config Config
	log    []Batch
	fetch  Fetch
	now    time.Duration
}

func stateNames() []string {
	return []string{"available", "acquired", "acked", "archiving", "archived"}
}

func testConfig() Config {
	return Config{LockDuration: 30 * time.Second, DeliveryLimit: 5, MaxLocks: 100, Renew: true}
}

func runScripts(t *testing.T, scripts map[string]string) {
	for name, text := range scripts {
		t.Run(name, func(t *testing.T) {
			s := script{t: t, config: testConfig(), fetch: Fetch{BatchSize: 500}}
			s.p, _ = Load(s.config, 0, nil)
			for line := range strings.Lines(strings.TrimSpace(text)) {
				event, want, _ := strings.Cut(line, "=>")
				if got := s.run(strings.Fields(event)); got != strings.TrimSpace(want) {
					t.Fatalf("%s\n got: %s\nwant: %s", strings.TrimSpace(event), got, strings.TrimSpace(want))
				}
				checkSpans(t, s.p)
			}
		})
	}
}

func (s *script) run(words []string) string {
	args := words[1:]
	switch words[0] {
	case "log":
		s.log = nil
		for _, arg := range args {
			first, last := s.offsets(strings.TrimRight(arg, "cs"))
			s.log = append(s.log, Batch{first, last, map[byte]BatchKind{'c': Control, 's': Skipped}[arg[len(arg)-1]]})
		}
	case "set":
		s.set(args[0], int(s.number(args[1])))
	case "load":
		return s.load(args)
	case "fetch":
		return s.acquire(args)
	case "ack":
		return show(s.p.Acknowledge(s.now, "waiter", args[0], s.acks(args[1:])))
	case "ok":
		return show(s.p.Written(s.now, uint64(s.number(args[0])), nil))
	case "fail":
		return show(s.p.Written(s.now, uint64(s.number(args[0])), kerr.CoordinatorNotAvailable))
	case "tick":
		s.now = time.Duration(s.number(args[0])) * time.Second
		return show(s.p.Tick(s.now))
	case "leave":
		return show(s.p.ReleaseMember("waiter", args[0]))
	case "logstart":
		return show(s.p.MoveLogStart(s.number(args[0])))
	case "lettered":
		first, last := s.offsets(args[0])
		return show(s.p.DeadLettered([]DeadLetter{{First: first, Last: last}}))
	case "start":
		return fmt.Sprint(s.p.StartOffset())
	case "idle":
		return fmt.Sprint(s.p.Idle())
	case "deadline":
		if deadline, ok := s.p.Deadline(); ok {
			return deadline.String()
		}
		return "none"
	default:
		s.t.Fatalf("unknown event %q", words[0])
	}
	return ""
}

func (s *script) set(name string, n int) {
	switch name {
	case "limit":
		s.config.DeliveryLimit = int16(n)
	case "locks":
		s.config.MaxLocks = n
	case "deadletters":
		s.config.DeadLetters = n != 0
	case "renew":
		s.config.Renew = n != 0
	case "backoff":
		s.config.Backoff = time.Duration(n) * time.Second
	case "maxbackoff":
		s.config.MaxBackoff = time.Duration(n) * time.Second
	case "batchsize":
		s.fetch.BatchSize = n
	case "recordlimit":
		s.fetch.RecordLimit = n != 0
	default:
		s.t.Fatalf("unknown setting %q", name)
	}
	s.p.Configure(s.config)
}

func (s *script) load(args []string) string {
	var stored []sharestate.Batch
	for _, arg := range args[1:] {
		parts := strings.Split(arg, ":")
		first, last := s.offsets(parts[0])
		state := sharestate.DeliveryState(slices.Index(stateNames(), parts[1]))
		stored = append(stored,
			sharestate.Batch{First: first, Last: last, State: state, DeliveryCount: int16(s.number(parts[2]))})
	}
	var effects Effects
	s.p, effects = Load(s.config, s.number(args[0]), stored)
	return show(effects)
}

func (s *script) acquire(args []string) string {
	f := s.fetch
	offset, ok := s.p.NextOffset()
	if len(args) > 2 {
		offset = s.number(args[2])
	} else if !ok {
		return "full"
	}
	f.Member, f.MaxRecords, f.Offset, f.Batches = args[0], int(s.number(args[1])), offset, batchesFrom(s.log, offset)
	acquired, effects := s.p.Acquire(s.now, f, nil)
	var parts []string
	for _, a := range acquired {
		parts = append(parts, fmt.Sprintf("%s#%d", showRange(a.First, a.Last), a.DeliveryCount))
	}
	return strings.TrimSpace(strings.Join(append(parts, show(effects)), " "))
}

func (s *script) acks(args []string) (acks []Acknowledgement) {
	for _, arg := range args {
		offsets, types, _ := strings.Cut(arg, ":")
		var a Acknowledgement
		a.First, a.Last = s.offsets(offsets)
		for name := range strings.SplitSeq(types, ",") {
			if i := slices.Index([]string{"gap", "accept", "release", "reject", "renew"}, name); i >= 0 {
				a.Types = append(a.Types, int8(i))
			} else if name != "" {
				a.Types = append(a.Types, int8(s.number(name)))
			}
		}
		acks = append(acks, a)
	}
	return acks
}

func (s *script) offsets(text string) (first, last int64) {
	from, to, _ := strings.Cut(text, "-")
	return s.number(from), s.number(cmp.Or(to, from))
}

func (s *script) number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// batchesFrom returns what a read of the log at offset finds.
func batchesFrom(log []Batch, offset int64) []Batch {
	for len(log) > 0 && log[0].Last < offset {
		log = log[1:]
	}
	return log
}

func show(e Effects) string {
	var parts []string
	if w := e.Write; w != nil {
		text := fmt.Sprintf("w%d(%d+%d", w.Seq, w.StartOffset, w.DeliveryCompleteCount)
		for _, b := range w.Batches {
			text += fmt.Sprintf(" %s:%s:%d", showRange(b.First, b.Last), stateNames()[b.State], b.DeliveryCount)
		}
		parts = append(parts, text+")")
	}
	if e.Reply.Err != nil {
		parts = append(parts, kafkaerr.Of(e.Reply.Err).Message)
	} else if e.Reply.To != nil {
		parts = append(parts, "done")
	}
	for _, l := range e.DeadLetters {
		why := map[bool]string{true: "rejected", false: "exhausted"}[l.Rejected]
		parts = append(parts, fmt.Sprintf("%s(%s#%d)", why, showRange(l.First, l.Last), l.DeliveryCount))
	}
	return strings.Join(parts, " ")
}

func showRange(first, last int64) string {
	if first == last {
		return fmt.Sprint(first)
	}
	return fmt.Sprintf("%d-%d", first, last)
}

// checkSpans checks what must hold for the spans between events.
func checkSpans(t testing.TB, p *Partition) {
	p.checkSpans()
	if len(p.spans.list) > 0 && final(p.spans.list[0].state) {
		t.Fatalf("the start offset stays at the finished span %+v", p.spans.list[0])
	}
}
