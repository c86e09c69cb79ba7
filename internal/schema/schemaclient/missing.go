package schemaclient

import (
	"context"
	"fmt"
	"time"
)

// subjectTime is how long a Resolver remembers whether a subject exists.
const subjectTime = time.Minute

type topicPart struct {
	topic string
	part  Part
}

// subjects is what a Resolver knows about the usual subjects of topics.
type subjects struct {
	exist  map[topicPart]bool
	since  time.Time
	failed bool // so that each subject does not wait in turn
}

// LacksSchema reports whether the field is neither null nor in the wire format.
func (f Field) LacksSchema() bool { return f.Data != nil && !f.NamesSchema() }

// MissingSchema returns a warning if a field names no schema although its topic has one. Records without schemas must
// not depend on the registry, so it returns nil if that does not answer within the timeout.
func (r *Resolver) MissingSchema(ctx context.Context, f Field, timeout time.Duration) error {
	if !f.LacksSchema() || !r.hasSubject(ctx, topicPart{f.Topic, f.Part}, timeout) {
		return nil
	}
	return fmt.Errorf("it names no schema, so consumers that expect one of %s cannot read it", f.Part.Subject(f.Topic))
}

func (r *Resolver) hasSubject(ctx context.Context, of topicPart, timeout time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.subjects.since) > subjectTime {
		r.subjects = subjects{exist: map[topicPart]bool{}, since: time.Now()}
	}
	if exists, known := r.subjects.exist[of]; known || r.subjects.failed || r.outage.valid() {
		return exists
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	versions, err := r.client.SubjectVersions(ctx, of.part.Subject(of.topic))
	r.subjects.failed = err != nil && !Missing(err)
	r.subjects.exist[of] = len(versions) > 0
	return len(versions) > 0
}
