package refusal

import (
	"cmp"
	"context"
	"hash/maphash"
	"log/slog"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
	"gregor/internal/limits/recent"
	"gregor/internal/protocol/traits"
)

const (
	// Kept is how long a refused write is remembered.
	Kept = 24 * time.Hour
	// The bytes that are kept of a name and of an error.
	maxName, maxError = 256, 400
)

// Log has the recent refusals of one broker. It is safe for concurrent use. A nil Log records nothing.
type Log struct {
	logger *slog.Logger
	now    func() time.Time
	events recent.Events[Key, Summary]
	series recent.Events[seriesKey, series]

	finder  kafkaerr.Finder
	watched watchList
}

// NewLog returns a log that writes to logger.
func NewLog(logger *slog.Logger, now func() time.Time) *Log {
	return &Log{logger: logger, now: now, watched: watchList{seed: maphash.MakeSeed()}}
}

// Splitting says whether the producer sends the records of a batch that is too large again, in smaller batches.
type Splitting int8

// The values of Splitting.
const (
	DoesNotSplit Splitting = iota
	MaySplit               // its library is not known
	Splits
)

// Refusal is one request that was refused.
type Refusal struct {
	Reason Reason
	// Request is a noun for the kind of request, such as "join" or "Fetch request". It is empty for a write.
	Request string
	// Any of these may be empty.
	Topic, TransactionalID, Group string
	// Subject is that of the schema registry. Topic is then the one whose rights apply to it.
	Subject string
	// Purpose is for a request that is not Kafka's, and so has none of its API.
	Purpose traits.Purpose
	// Asked continues "asked for", and has the client's texts in quotes. It may be empty.
	Asked string
	Error string
	Size  int // of the batch
	// Mark is equal for the refusals that follow from one event, such as the retries of a batch or the requests of one
	// fenced producer.
	Mark      int64
	Splitting Splitting
	// Lost says that the producer does not learn of the error, so it cannot wait for the cause to pass.
	Lost bool
	// Settings are those of the topic, if it exists.
	Settings *config.Topic

	instance  string // the group.instance.id, if that is the cause
	partition int32
}

func (r Refusal) purpose(req api.Request) traits.Purpose {
	return cmp.Or(r.Purpose, traits.PurposeOf(req.Key))
}

// Key is what the refusals in a Summary have in common.
type Key struct {
	Principal, Host, ClientID     string
	Request                       string
	Topic, TransactionalID, Group string
	Subject                       string
	Reason                        Reason
}

// Summary sums up the refusals with one key.
type Summary struct {
	Key
	Count int64
	Last  time.Time
	Size  int // of the largest batch
	// Asked, Error and Settings are those of the last refusal.
	Asked, Error string
	Settings     *config.Topic
	// Lasting says that the refusal is part of a long series that still goes on.
	Lasting bool
	// Stake is that of the last refusal. It is not set for writes.
	Stake Stake

	instance  string
	partition int32
	occasions [repeatedly]occasion // the latest first
	lost      time.Time            // of the last refusal with Lost
	split     attempts
}

// Add records a refusal. It leaves out the requests of brokers, which report their failures themselves.
func (l *Log) Add(req api.Request, r Refusal) {
	if l == nil || req.FromBroker {
		return
	}
	key := keyOf(req, r)
	source := key.Principal
	if source == api.Anonymous().String() {
		source = key.Host
	}
	r.Error = printable(recent.Clip(r.Error, maxError))
	now, p := l.now(), r.purpose(req)
	if r.Topic == "" {
		r.partition = kafkaerr.NoPartition
	}
	var last Summary
	unwritten, write := l.events.Update(source, key, now, func(s *Summary) (deservesLine bool) {
		if r.Request == "" {
			// The audit log has the denials, and most producers get over a gap in their sequence.
			deservesLine = s.add(key, r, now) && r.Reason != Denied && r.Reason != OutOfOrder
		} else {
			s.addRequest(key, r, now)
			s.Stake = stakeOf(req, r)
			deservesLine = r.Request == Registration && s.Stake != Probe
		}
		last = *s
		return deservesLine
	})
	if write {
		l.write(&last, r, unwritten)
	}
	if r.Request != "" || (r.Reason == Denied && req.Authenticated) || r.Reason == OutOfOrder {
		l.watched.slot(req.ClientID, p).Store(now.Add(maxPause).Unix())
		l.extendSeries(source, &last, p)
	}
}

// Wrote ends the series of refused writes that a client has had to a topic. For any other client it takes no lock.
func (l *Log) Wrote(req api.Request, topic string) {
	if l == nil || !l.watches(req.ClientID, traits.Writing) {
		return
	}
	for _, reason := range []Reason{Denied, OutOfOrder} {
		last := Summary{Key: keyOf(req, Refusal{Reason: reason, Topic: topic})}
		l.endSeries(&last)
	}
}

// WithReason is an error whose code alone would pass, but whose cause lasts.
type WithReason struct {
	Err    error
	Reason Reason
}

func (e WithReason) Error() string { return e.Err.Error() }
func (e WithReason) Unwrap() error { return e.Err }

// keyOf returns the key under which a refusal is kept. Only a write has its reason in it, because a success has to
// find any other request without knowing the reason.
func keyOf(req api.Request, r Refusal) Key {
	principal := req.Principal
	if traits.PurposeOf(req.Key) == traits.LoggingIn { // the same before and after a success
		principal = api.Anonymous()
	}
	key := Key{
		Principal: recent.Clip(principal.String(), maxName), Host: hostOf(req),
		ClientID: recent.Clip(req.ClientID, maxName), Request: r.Request, Topic: recent.Clip(r.Topic, maxName),
		TransactionalID: recent.Clip(r.TransactionalID, maxName), Group: recent.Clip(r.Group, maxName),
		Subject: recent.Clip(r.Subject, maxName),
	}
	if r.Request == "" {
		key.Reason = r.Reason
	}
	return key
}

func (s *Summary) addRequest(key Key, r Refusal, now time.Time) {
	key.Reason = r.Reason
	if s.Key != key || now.Sub(s.Last) > maxPause {
		*s = Summary{Key: key}
	}
	s.Count++
	s.Last, s.Asked, s.Error = now, recent.Clip(r.Asked, maxError), r.Error
	s.instance, s.partition = recent.Clip(r.instance, maxName), r.partition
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

func (l *Log) write(s *Summary, r Refusal, unwritten recent.Unwritten) {
	message, isGrave := "write refused", r.Reason.rule().occasions == once && r.Splitting != MaySplit
	if r.Request == Registration {
		message, isGrave = "schema refused", s.stopsWriter()
	}
	level := slog.LevelInfo
	if isGrave {
		level = slog.LevelWarn
	}
	attrs := append(s.Key.attrs(), "error", r.Error, "fix", s.Key.advice(r.Size))
	l.logger.Log(context.Background(), level, message, unwritten.AppendTo(attrs)...)
}

// attrs returns the attributes of a log line.
func (k Key) attrs() []any {
	attrs := []any{"reason", string(k.Reason)}
	for _, a := range [][2]string{
		{"request", k.Request}, {"topic", k.Topic}, {"transactional_id", k.TransactionalID}, {"group", k.Group},
		{"subject", k.Subject},
	} {
		if a[1] != "" {
			attrs = append(attrs, a[0], a[1])
		}
	}
	return append(attrs, "client", k.ClientID, "principal", k.Principal, "host", k.Host)
}

// Recent returns the refused writes that are remembered, and the other refusals that have not ended, the latest first.
func (l *Log) Recent() (all []Summary) {
	now := l.now()
	for _, e := range l.events.All() {
		if e.Value.Count > 0 && l.judge(&e.Value, now) {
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
