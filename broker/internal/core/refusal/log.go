package refusal

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"gregor/broker/config"
	"gregor/broker/internal/core/api"
	"gregor/internal/limits/recent"
)

const (
	// Kept is how long a refusal is remembered.
	Kept = 24 * time.Hour
	// The bytes that are kept of a name and of an error.
	maxName, maxError = 256, 400
)

// Log has the recent refusals of one broker. It is safe for concurrent use. A nil Log records nothing.
type Log struct {
	logger *slog.Logger
	now    func() time.Time
	events recent.Events[Key, Summary]
}

// NewLog returns a log that writes to logger.
func NewLog(logger *slog.Logger, now func() time.Time) *Log { return &Log{logger: logger, now: now} }

// Splitting says whether the producer sends the records of a batch that is too large again, in smaller batches.
type Splitting int8

// The values of Splitting.
const (
	DoesNotSplit Splitting = iota
	MaySplit               // its library is not known
	Splits
)

// Refusal is one write that was refused.
type Refusal struct {
	Reason Reason
	// Either of these may be empty.
	Topic, TransactionalID string
	Error                  string
	Size                   int // of the batch
	// Mark is equal for the refusals that follow from one event, such as the retries of a batch or the requests of one
	// fenced producer.
	Mark      int64
	Splitting Splitting
	// Lost says that the producer does not learn of the error, so it cannot wait for the cause to pass.
	Lost bool
	// Settings are those of the topic, if it exists.
	Settings *config.Topic
}

// Key is what the refusals in a Summary have in common.
type Key struct {
	Principal, Host, ClientID string
	Topic, TransactionalID    string
	Reason                    Reason
}

// Summary sums up the refusals with one key.
type Summary struct {
	Key
	Count int64
	Last  time.Time
	Size  int // of the largest batch
	// Error and Settings are those of the last refusal.
	Error    string
	Settings *config.Topic

	occasions [repeatedly]occasion // the latest first
	lost      time.Time            // of the last refusal with Lost
	split     attempts
}

// Add records a refusal. It leaves out the requests of brokers, which report their failures themselves.
func (l *Log) Add(req api.Request, r Refusal) {
	if l == nil || req.FromBroker {
		return
	}
	key := Key{
		Principal: recent.Clip(req.Principal.String(), maxName), Host: hostOf(req),
		ClientID: recent.Clip(req.ClientID, maxName), Topic: recent.Clip(r.Topic, maxName),
		TransactionalID: recent.Clip(r.TransactionalID, maxName), Reason: r.Reason,
	}
	source := key.Principal
	if req.Principal == api.Anonymous() {
		source = key.Host
	}
	r.Error = printable(recent.Clip(r.Error, maxError))
	now := l.now()
	unwritten, write := l.events.Update(source, key, now, func(s *Summary) bool {
		// The audit log has the denials.
		return s.add(key, r, now) && r.Reason != Denied
	})
	if write {
		l.write(key, r, unwritten)
	}
}

// add reports false for a refusal that the producer overcomes by itself.
func (s *Summary) add(key Key, r Refusal, now time.Time) bool {
	if now.Sub(s.Last) > Kept {
		*s = Summary{Key: key, split: s.split}
	}
	loops := r.Splitting != DoesNotSplit && s.split.repeats(r.Mark, now)
	if r.Splitting == Splits && !loops {
		return false
	}
	s.Count++
	s.Last, s.Size, s.Error, s.Settings = now, max(s.Size, r.Size), r.Error, r.Settings
	if r.Lost {
		s.lost = now
	}
	this := occasion{r.Mark, now}
	if (r.Splitting == DoesNotSplit || loops) && this.isNew(s.occasions[:]) {
		copy(s.occasions[1:], s.occasions[:])
		s.occasions[0] = this
	}
	return true
}

func (l *Log) write(key Key, r Refusal, unwritten recent.Unwritten) {
	level := slog.LevelInfo
	if r.Reason.rule().occasions == once && r.Splitting != MaySplit {
		level = slog.LevelWarn
	}
	attrs := []any{"reason", string(r.Reason)}
	if key.Topic != "" {
		attrs = append(attrs, "topic", key.Topic)
	}
	if key.TransactionalID != "" {
		attrs = append(attrs, "transactional_id", key.TransactionalID)
	}
	fix, command := r.Reason.Fix(key.Topic, r.Size)
	if command != "" {
		fix += ": " + command
	}
	attrs = append(attrs, "client", key.ClientID, "principal", key.Principal, "host", key.Host,
		"error", r.Error, "fix", fix)
	l.logger.Log(context.Background(), level, "write refused", unwritten.AppendTo(attrs)...)
}

// Recent returns the refusals that are remembered, the latest first.
func (l *Log) Recent() (all []Summary) {
	now := l.now()
	for _, e := range l.events.All() {
		if e.Value.Count > 0 && now.Sub(e.Value.Last) <= Kept {
			all = append(all, e.Value)
		}
	}
	return all
}

func hostOf(req api.Request) string {
	if req.Conn == nil || req.Conn.Remote == nil {
		return ""
	}
	remote := req.Conn.Remote.String()
	if address, err := netip.ParseAddrPort(remote); err == nil {
		return address.Addr().String()
	}
	return remote
}

// printable makes an error safe for a terminal, in case it repeats what a client has sent.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}
