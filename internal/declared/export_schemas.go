package declared

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"gregor/internal/registryapi"
	"gregor/internal/schemaclient"
)

// schemaExporter writes each version after the earlier ones of its subject, and after those that it refers to.
type schemaExporter struct {
	*exporter
	registry schemaclient.Client
	left     map[string][]int // the versions that have not been written
	written  map[string]int   // the last that has
}

func (e *exporter) readSchemas(ctx context.Context) error {
	registry, err := e.Registry(ctx)
	if err != nil {
		return err
	}
	subjects, err := registry.Subjects(ctx)
	if errors.Is(err, schemaclient.ErrNoRegistry) || schemaclient.Code(err) == registryapi.CodeOff {
		return nil
	}
	if err != nil {
		return schemaclient.Plain(err)
	}
	slices.Sort(subjects)
	s := schemaExporter{e, registry, map[string][]int{}, map[string]int{}}
	for _, name := range subjects {
		if s.left[name], err = registry.SubjectVersions(ctx, name); err != nil {
			return schemaclient.Plain(err)
		}
	}
	for _, name := range subjects {
		if err := s.writeUpTo(ctx, name, math.MaxInt); err != nil {
			return schemaclient.Plain(err)
		}
	}
	return nil
}

func (e schemaExporter) writeUpTo(ctx context.Context, subject string, last int) error {
	for len(e.left[subject]) > 0 && e.left[subject][0] <= last {
		number := e.left[subject][0]
		e.left[subject] = e.left[subject][1:]
		if err := e.write(ctx, subject, number); err != nil {
			return err
		}
	}
	return nil
}

func (e schemaExporter) write(ctx context.Context, subject string, number int) error {
	s, err := e.registry.SchemaByVersion(ctx, subject, number)
	if err != nil {
		return err
	}
	var references []string
	for _, r := range s.References {
		if err := e.writeUpTo(ctx, schemaclient.ReferencedSubject(subject, r), r.Version); err != nil {
			return err
		}
		references = append(references, fmt.Sprintf("%s=%s:%d", r.Name, r.Subject, r.Version))
	}
	var level string
	if e.written[subject] == 0 {
		if level, _, err = e.registry.Settings(ctx, subject); err != nil {
			return err
		}
	}
	if number != e.written[subject]+1 {
		e.warnings = append(e.warnings, fmt.Sprintf("version %d of subject %q follows a deleted one, so another cluster "+
			"will number it differently; check the references to it", number, subject))
	}
	e.written[subject] = number
	if s.Metadata != nil || s.RuleSet != nil { // only the registry's own form has a place for these
		whole, err := json.Marshal(schemaclient.Schema{Text: s.Text, Metadata: s.Metadata, RuleSet: s.RuleSet})
		if err != nil {
			return err
		}
		s.Text = string(whole)
	}
	e.add("schemas", fields{
		{"subject", subject}, {"compatibility", level}, {"type", strings.ToLower(string(s.Type))},
		{"reference", references}, {"schema", s.Text},
	})
	return nil
}
