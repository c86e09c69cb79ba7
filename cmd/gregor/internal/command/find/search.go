package find

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
	"gregor/internal/sockerr"
)

const (
	// The most that a broker gives: records in a step, and bytes of a key or a value.
	stepRecords   = 1000
	maxFieldBytes = 32 << 20

	retryPause = 200 * time.Millisecond

	notJSONWarning = "some values are not JSON objects or arrays, and were not searched for fields"
)

// errEnough ends a walk early.
var errEnough = errors.New("enough records")

// search is one run of the command.
type search struct {
	session *admin.Session
	ask     func(context.Context, protocol.SearchQuery) (protocol.Found, error)
	out     *printer
	// foreign, if set, decodes the keys for places instead of the brokers.
	foreign *schemaclient.Resolver
	count   int64 // 0 for all

	bar     *terminal.ProgressBar
	held    int64 // offsets behind open transactions, at most, in any step
	notJSON bool  // some values could not be searched for fields
	opaque  protocol.OpaqueKeys

	unordered   bool                   // see protocol.Found
	unavailable []protocol.Unavailable // in the latest step that has given matches without them
}

func (s *search) run(ctx context.Context, q protocol.SearchQuery) error {
	var latest []protocol.Record
	var printed int64
	var shown listing
	step := q
	s.limit(&step, printed)
	err := s.walk(ctx, &step, func(records []protocol.Record) error {
		if q.Latest { // a later step may find a newer one
			latest = records
			return nil
		}
		if s.count > 0 {
			records = records[:min(int64(len(records)), s.count-printed)]
		}
		s.eraseBar()
		shown.add(q, records)
		err := s.out.print(records)
		if printed += int64(len(records)); err == nil && printed == s.count {
			return errEnough
		}
		s.limit(&step, printed)
		return err
	})
	// To a script that has asked for a count, reaching it is no news.
	stopped := err != nil && !errors.Is(err, sockerr.ClosedPipe) && (!errors.Is(err, errEnough) || s.session.ErrIsTerminal)
	if stopped && !q.Latest && step.After != q.After && step.After != "" {
		fmt.Fprintf(s.session.Err, "gregor: the search has stopped before its end; to continue it, add --after %s\n",
			terminal.Escape(step.After))
	}
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	if err != nil && len(s.unavailable) > 0 {
		s.session.Warnf("there may be newer matches: %s", unsearched(s.unavailable))
	}
	if latest, err = s.conclusion(ctx, q, &shown, latest); err != nil {
		return err
	}
	if s.count > 0 {
		latest = latest[:min(int64(len(latest)), s.count-printed)]
	}
	if err := s.out.print(latest); err != nil {
		return err
	}
	if s.opaque.Undecoded != "" {
		s.session.Warnf("%s", uncompared(s.opaque))
	}
	if printed == 0 && latest == nil {
		return s.none(ctx, q)
	}
	if s.unordered && printed > 0 {
		s.session.Warnf("these may not be the newest matches first, because %s", protocol.WhyUnordered)
	}
	if s.notJSON {
		s.session.Warnf(notJSONWarning)
	}
	if s.held > 0 {
		s.session.Warnf("open transactions hold back %s at the end, which were not searched",
			terminal.Count(s.held, "offset"))
	}
	return s.out.complete()
}

// limit asks for as many records as may still be printed, so that no step moves the position past one that is not.
func (s *search) limit(step *protocol.SearchQuery, printed int64) {
	step.PackedLimit = math.MaxInt32
	if s.count > 0 {
		step.PackedLimit = int(min(s.count-printed, math.MaxInt32))
	}
	step.Limit = min(step.PackedLimit, stepRecords)
}

// uncompared says that a key may have been overlooked.
func uncompared(o protocol.OpaqueKeys) string {
	return "some keys could not be compared, so name the key's bytes with --key-hex to be sure: " + o.Undecoded
}

// none returns ErrNone, unless a match is among the records that open transactions hold back. A topic with busy
// transactional producers nearly always has some of those.
func (s *search) none(ctx context.Context, q protocol.SearchQuery) error {
	if s.held > 0 {
		all := q
		all.Uncommitted, all.Latest, all.Cut, all.Limit = true, false, 1, stepRecords
		err := s.walk(ctx, &all, func(records []protocol.Record) error {
			if slices.ContainsFunc(records, func(r protocol.Record) bool { return r.Transaction != "aborted" }) {
				return advice.Errorf("a matching record is held back by an open transaction; try again when that has "+
					"ended, or see %s", advice.Command("explain txn"))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	scope := q.Scope(time.Local)
	if q.After != "" {
		scope += " in the rest of the search"
	}
	if q.KeyIsPadded() {
		scope += "; the key that you gave begins or ends with a space"
	}
	switch {
	case s.notJSON:
		return noMatch("no JSON value matches" + scope + "; " + notJSONWarning)
	case !q.Filter.Empty(), q.Key == nil:
		return noMatch("no record matches" + scope)
	}
	return fmt.Errorf("%w%s", ErrNone, scope)
}

// walk takes steps until everything has been searched, and passes on the records of each step that has some. It waits
// for partitions that are unavailable, as during a change of leader, until nothing has moved for --timeout. It
// leaves in q.After the position behind the records that it has passed on.
func (s *search) walk(ctx context.Context, q *protocol.SearchQuery, each func([]protocol.Record) error) error {
	defer s.eraseBar()
	for moved := time.Now(); ; {
		f, err := s.ask(ctx, *q)
		if err != nil && !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			return err
		}
		s.opaque.Add(f.Opaque)
		s.unordered = s.unordered || f.Unordered
		if len(f.Records) > 0 && len(f.Unavailable) > 0 {
			s.unavailable = f.Unavailable
		}
		if s.held, s.notJSON = max(s.held, f.Held), s.notJSON || f.NotJSON; len(f.Records) > 0 {
			err := each(f.Records)
			if errors.Is(err, errEnough) {
				q.After = f.Next
			}
			if err != nil {
				return err
			}
		}
		if f.Complete {
			return nil
		}
		if err == nil && f.Next != q.After {
			q.After, moved = f.Next, time.Now()
			s.show(f)
			continue
		}
		if time.Since(moved) >= s.session.Connection.Timeout {
			s.eraseBar()
			return s.incomplete(f, err)
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *search) incomplete(f protocol.Found, busy error) error {
	if busy != nil {
		return fmt.Errorf("the search is incomplete: %w", busy)
	}
	question.WarnOfSilent(s.session, f.Silent)
	if len(f.Unavailable) == 0 {
		return errors.New("the search is incomplete, because the brokers make no progress; try again")
	}
	return fmt.Errorf("the search is incomplete: %s", unsearched(f.Unavailable))
}

func unsearched(partitions []protocol.Unavailable) string {
	return fmt.Sprintf("%s could not be searched; partition %d: %s",
		terminal.Count(len(partitions), "partition"), partitions[0].Partition, partitions[0].Detail)
}

// show draws the progress in thousandths, since the total changes as records come and go.
func (s *search) show(f protocol.Found) {
	if s.bar == nil {
		s.bar = terminal.NewProgressBar(s.session.Streams, "searching", terminal.Share)
	}
	s.bar.Set(min(999, int64(1000*float64(f.Total-f.Remaining)/float64(max(f.Total, 1)))), 1000)
}

func (s *search) eraseBar() {
	if s.bar != nil {
		s.bar.Close()
		s.bar = nil
	}
}
