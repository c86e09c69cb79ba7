package schemaclient

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/schema"
)

// ParseReference reads NAME=SUBJECT[:VERSION].
func ParseReference(text string) (r sr.SchemaReference, err error) {
	name, target, ok := strings.Cut(text, "=")
	if !ok || name == "" {
		return r, errors.New("must have the form NAME=SUBJECT[:VERSION], such as shop.Money=money:1")
	}
	v, err := ParseVersion(target)
	return sr.SchemaReference{Name: name, Subject: v.Subject, Version: v.Version}, err
}

// Source has the versions that references name. A Client is one.
type Source interface {
	SchemaByVersion(ctx context.Context, subject string, version int) (Schema, error)
}

// Parse parses a subject's schema with its references, and caches nothing.
func Parse(ctx context.Context, from Source, subject string, s Schema) (*schema.Schema, error) {
	all := references{client: from, seen: map[sr.SchemaReference]bool{}}
	if err := all.add(ctx, subject, s.References); err != nil {
		return nil, err
	}
	return schema.Parse(s.Type, s.Text, all.texts)
}

// parse fetches the references of a subject's schema, and parses it.
func (r *Resolver) parse(ctx context.Context, subject string, text Schema) (*schema.Schema, error) {
	all := references{client: r.client, seen: map[sr.SchemaReference]bool{}}
	if err := all.add(sr.WithParams(ctx, sr.ShowDeleted), subject, text.References); err != nil {
		return nil, err
	}
	p := r.cache.parse(text.Type, text.Text, all.texts)
	return p.schema, p.err
}

// references collects the schemas that one depends on. Another registry may hold any graph, so it has its own limits.
type references struct {
	client Source
	seen   map[sr.SchemaReference]bool
	texts  []schema.Reference // dependencies first
	bytes  int
}

func (r *references) add(ctx context.Context, from string, direct []sr.SchemaReference) error {
	for _, reference := range direct {
		if reference.Subject = ReferencedSubject(from, reference); r.seen[reference] {
			continue
		}
		r.seen[reference] = true
		found, err := r.client.SchemaByVersion(ctx, reference.Subject, reference.Version)
		if err != nil {
			return fmt.Errorf("its reference %.200q: %w", reference.Name, verdictOf(err))
		}
		if r.bytes += len(found.Text); len(r.seen) > schema.MaxReferences || r.bytes > schema.MaxTotalSize {
			return fmt.Errorf("it exceeds the limit of %d references with %d bytes in all",
				schema.MaxReferences, schema.MaxTotalSize)
		}
		if err := r.add(ctx, reference.Subject, found.References); err != nil {
			return err
		}
		r.texts = append(r.texts, schema.Reference{Name: reference.Name, Text: found.Text})
	}
	return nil
}
