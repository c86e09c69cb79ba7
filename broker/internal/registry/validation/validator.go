package validation

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
	"gregor/internal/limits/lru"
	"gregor/internal/schema/schemaid"
	"gregor/log/batch"
)

const (
	maxAge = time.Minute
	// askTimeout is short, because the producer's other requests wait meanwhile.
	askTimeout = 2 * time.Second
	// pause is how long no batch waits for a registry that has just failed to answer.
	pause = time.Second

	setOverhead, idOverhead = 600, 60
)

// ID has both names of a schema.
type ID struct {
	Number int32         `json:"id"`
	GUID   schemaid.GUID `json:"guid"`
}

// Source answers a Query.
type Source func(context.Context, Query) ([]ID, error)

// Validator is safe for concurrent use. It is nil on a broker whose registry is off.
type Validator struct {
	source   Source
	now      func() time.Time
	sets     *lru.Cache[subject, idSet]
	checks   sync.Pool // of *check
	outage   atomic.Pointer[outage]
	rejected atomic.Int64
}

// idSet holds the schemas of a subject. Its map never changes.
type idSet struct {
	has map[schemaid.ID]bool
	at  time.Time
}

type outage struct {
	err   error
	until time.Time
}

// New returns a Validator that keeps ids in so many bytes.
func New(source Source, memory int64, now func() time.Time) *Validator {
	v := &Validator{source: source, now: now, sets: lru.New[subject, idSet](memory)}
	v.checks.New = func() any { return newCheck() }
	return v
}

// Required reports whether the records of a topic must be validated.
func Required(conf *config.Topic) bool { return conf.KeySchemaValidation || conf.ValueSchemaValidation }

// Rejected returns how many batches had a record without a fitting schema.
func (v *Validator) Rejected() int64 { return v.rejected.Load() }

// Validate has walk show the records of a batch to an inspector, once or twice, and returns its error. Whatever has to
// wait for the registry is run through unlocked.
func (v *Validator) Validate(
	topic string, conf *config.Topic, unlocked func(func()), walk func(*batch.Inspector) error,
) error {
	if v == nil {
		return retriable(fmt.Errorf("the registry is off on this broker; set gregor.registry.listener, or switch "+
			"off the schema validation of topic %s", topic))
	}
	c := v.checks.Get().(*check)
	defer v.checks.Put(c)
	c.parts = [...]part{
		{subject: subject{topic, "key", conf.KeySubjectStrategy}, required: conf.KeySchemaValidation},
		{subject: subject{topic, "value", conf.ValueSubjectStrategy}, required: conf.ValueSchemaValidation},
	}
	for i := range c.parts {
		if p := &c.parts[i]; p.required {
			p.ids = v.recent(p.subject, unlocked)
		}
	}
	err := walk(&c.inspector)
	if c.parts[0].unknown != nil || c.parts[1].unknown != nil {
		for i := range c.parts {
			if p := &c.parts[i]; p.unknown != nil {
				if p.ids, err = v.ask(p.subject, p.subject.query(p.ids, p.unknown), unlocked); err != nil {
					return retriable(err)
				}
				p.failed, p.passed = false, false
			}
		}
		err = walk(&c.inspector)
	}
	if c.parts[0].failed || c.parts[1].failed {
		v.rejected.Add(1)
		if err != nil {
			return Rejection{err}
		}
	}
	return err
}

// Rejection is the error of a batch in which a record lacks an accepted schema id.
type Rejection struct{ error }

func (r Rejection) Unwrap() error { return r.error }

// recent returns the ids of a subject as far as they are known.
func (v *Validator) recent(s subject, unlocked func(func())) idSet {
	known, ok := v.sets.Get(s)
	now := v.now()
	if ok && now.Sub(known.at) < maxAge {
		return known
	}
	if ok { // only this batch waits, and the ids stay if the registry is down
		known.at = now
		v.keep(s, known)
	}
	if current, err := v.ask(s, s.query(known, nil), unlocked); err == nil {
		return current
	}
	return known
}

func (v *Validator) ask(s subject, q Query, unlocked func(func())) (set idSet, err error) {
	if o := v.outage.Load(); o != nil && time.Now().Before(o.until) {
		return set, o.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	var ids []ID
	unlocked(func() { ids, err = v.source(ctx, q) })
	if err != nil {
		v.outage.Store(&outage{err, time.Now().Add(pause)})
		return set, err
	}
	set = idSet{map[schemaid.ID]bool{}, v.now()}
	for _, id := range ids {
		set.has[schemaid.ID{Number: id.Number}], set.has[schemaid.ID{GUID: id.GUID, IsGUID: true}] = true, true
	}
	v.keep(s, set)
	return set, nil
}

func (v *Validator) keep(s subject, set idSet) {
	v.sets.Put(s, set, int64(setOverhead+idOverhead*len(set.has)))
}

// retriable returns the error on which every client retries, and knows that nothing was written.
func retriable(cause error) error {
	return kafkaerr.New(kerr.NotEnoughReplicas, "the schemas of the records cannot be checked: %v", cause)
}
