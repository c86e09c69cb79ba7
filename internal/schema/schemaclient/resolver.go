package schemaclient

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/limits/lru"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaid"
)

// failureTime is how long a Resolver remembers a failure. The schema may be imported, or a right granted, meanwhile.
const failureTime = 10 * time.Second

// ErrUnavailable means that the registry gave no verdict, so a later attempt may succeed.
var ErrUnavailable = errors.New("the schema registry is not available")

var errTooManyMisses = errors.New("too many records around it name unknown schemas; read it by itself")

// Identity names a schema. It lacks a subject and a version if the registry does not tell them.
type Identity struct {
	ID      int         `json:"id,omitempty"`
	GUID    string      `json:"guid,omitempty"` // only if the record names it
	Type    schema.Type `json:"type"`
	Subject string      `json:"subject,omitempty"`
	Version int         `json:"version,omitempty"`
}

// Resolver finds the schemas that records name. It is safe for concurrent use once its limits are set.
type Resolver struct {
	// Timeout limits the requests for one schema, unless it is 0.
	Timeout time.Duration
	// MaxMisses is the number of failed lookups of keys, or of values, after which there are no more, unless it is 0.
	MaxMisses int

	client Client
	cache  *Cache

	mu     sync.Mutex
	known  *lru.Cache[lookup, *resolved]
	misses map[Part]int // apart, so that binary keys do not keep values from being decoded
	outage *resolved    // stands in for new lookups until it expires, so that each does not wait in turn

	subjects subjects
}

// lookup includes the topic, because one id can name different schemas in different contexts.
type lookup struct {
	id    schemaid.ID
	topic string
	part  Part
}

type resolved struct {
	parsed
	identity Identity
	at       time.Time
}

func (r *resolved) valid() bool { return r != nil && (r.err == nil || time.Since(r.at) < failureTime) }

// NewResolver returns a Resolver with the rights of client's user.
func NewResolver(client Client, cache *Cache) *Resolver {
	return &Resolver{client: client, cache: cache, misses: map[Part]int{}, known: lru.New[lookup, *resolved](cacheBytes)}
}

func (r *Resolver) resolve(ctx context.Context, l lookup) *resolved {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch known, _ := r.known.Get(l); {
	case known.valid():
		return known
	case r.outage.valid():
		return r.outage
	case r.MaxMisses > 0 && r.misses[l.part] >= r.MaxMisses:
		return &resolved{parsed: parsed{err: errTooManyMisses}}
	}
	if r.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	found := new(resolved)
	text, err := r.fetch(ctx, l, &found.identity)
	if err == nil {
		found.schema, err = r.parse(ctx, found.identity.Subject, text)
	}
	if found.err, found.at = err, time.Now(); errors.Is(err, ErrUnavailable) {
		r.outage = found
		return found
	}
	if err != nil {
		r.misses[l.part]++
	}
	if err != nil && Code(err) != sr.ErrSchemaNotFound.Code { // whose message has the id
		found.err = fmt.Errorf("schema %s: %w", nameOf(l.id), err)
	}
	r.known.Put(l, found, found.size())
	return found
}

func nameOf(id schemaid.ID) string {
	if id.IsGUID {
		return id.GUID.String()
	}
	return fmt.Sprint(id.Number)
}

// verdictOf marks an error of the client with ErrUnavailable, unless the registry has decided on the request.
func verdictOf(err error) error {
	if err = Plain(err); err == nil || Missing(err) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// fetch returns the text of a schema, and fills in its identity.
func (r *Resolver) fetch(ctx context.Context, l lookup, identity *Identity) (text Schema, err error) {
	usual := l.part.Subject(l.topic)
	scope := usual // lets the registry find the context
	if l.id.IsGUID {
		identity.GUID = l.id.GUID.String()
		text, scope, err = r.fetchByGUID(ctx, identity)
	} else {
		identity.ID = int(l.id.Number)
		if text, err = r.client.SchemaByID(sr.WithParams(ctx, sr.Subject(scope)), identity.ID); Missing(err) {
			scope = "" // some registries take the subject as a condition
			text, err = r.client.SchemaByID(ctx, identity.ID)
		}
	}
	if identity.Type = text.Type; err != nil || identity.ID == 0 {
		return text, verdictOf(err)
	}
	uses, err := r.client.SchemaVersionsByID(sr.WithParams(ctx, sr.Subject(scope), sr.ShowDeleted), identity.ID)
	for i, use := range uses {
		if _, name := splitContext(use.Subject); i == 0 || name == usual {
			identity.Subject, identity.Version = use.Subject, use.Version
		}
	}
	if len(text.References) == 0 || Missing(err) {
		return text, nil // the subject is needed only to find the context of references
	}
	return text, verdictOf(err)
}

// fetchByGUID also returns the context of the schema's id, if the registry tells one.
func (r *Resolver) fetchByGUID(ctx context.Context, identity *Identity) (text Schema, scope string, err error) {
	found, err := r.client.SchemaByGUID(ctx, identity.GUID)
	if err != nil {
		return text, "", err
	}
	ids, err := r.client.SchemaIDsByGUID(ctx, identity.GUID)
	if len(ids) > 0 {
		if identity.ID = ids[0].ID; ids[0].Context != "." {
			scope = ":" + ids[0].Context + ":"
		}
	}
	if Missing(err) {
		err = nil
	}
	return found, scope, err
}
