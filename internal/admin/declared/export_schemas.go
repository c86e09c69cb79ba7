package declared

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaclient"
)

// schemaExporter writes each version after the earlier ones of its subject, and after those that it refers to.
type schemaExporter struct {
	*exporter
	registry schemaclient.Client
	subjects map[string]*exportedSubject
	written  map[sr.SubjectVersion]schemaclient.Schema
}

type exportedSubject struct {
	rules   schemaclient.Rules
	left    []schemaclient.Schema // the versions that have yet to be written
	count   int                   // of those that have been written
	latest  schemaclient.Schema   // likewise
	history []*schema.Schema      // those of them with which the next is compared, oldest first
}

func (e *exporter) readSchemas(ctx context.Context) error {
	registry, err := e.Registry(ctx)
	if err != nil {
		return err
	}
	names, err := registry.Subjects(ctx)
	if errors.Is(err, schemaclient.ErrNoRegistry) || schemaclient.Code(err) == registryapi.CodeOff {
		if e.topics[schemasTopic] != nil {
			e.warnf("left out the schemas in %s, because no registry answers; name one with --registry", schemasTopic)
		}
		return nil
	}
	if err != nil {
		return schemaclient.Plain(err)
	}
	e.findHiddenSubjects(ctx, registry)
	slices.Sort(names)
	s := schemaExporter{e, registry, map[string]*exportedSubject{}, map[sr.SubjectVersion]schemaclient.Schema{}}
	return schemaclient.Plain(s.writeAll(ctx, names))
}

func (e schemaExporter) writeAll(ctx context.Context, names []string) error {
	defaults, err := e.registry.Rules(ctx, "")
	if err != nil {
		return err
	}
	if defaults != (schemaclient.Rules{Level: "BACKWARD", Mode: "READWRITE"}) {
		e.warnf("left out the registry's defaults for new subjects: %v", defaults)
	}
	if len(names) > 0 {
		e.warnf("left out the ids of schemas, deleted versions, and the settings of subjects that have no version")
	}
	if err := e.readSubjects(ctx, names); err != nil {
		return err
	}
	for _, name := range names {
		if others := e.subjects[name].rules; others != (schemaclient.Rules{Level: others.Level, Mode: "READWRITE"}) {
			others.Level = ""
			e.omit(fmt.Sprintf("%v of the subjects", others), name)
		}
		e.writeUpTo(ctx, name, math.MaxInt)
	}
	return nil
}

// readSubjects keeps several requests in flight, because waiting for each costs more than the request itself.
func (e schemaExporter) readSubjects(ctx context.Context, names []string) error {
	for _, name := range names {
		e.subjects[name] = new(exportedSubject)
	}
	group, ctx := errgroup.WithContext(ctx)
	for first := range schemaclient.MaxRequests {
		group.Go(func() error {
			for i := first; i < len(names); i += schemaclient.MaxRequests {
				if err := e.readSubject(ctx, names[i]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

func (e schemaExporter) readSubject(ctx context.Context, name string) (err error) {
	s := e.subjects[name]
	if s.rules, err = e.registry.Rules(ctx, name); err != nil {
		return err
	}
	newest, err := e.registry.SchemaByVersion(ctx, name, schemaclient.Latest)
	numbers := []int{1}
	if err == nil && newest.Version > 1 { // most subjects have one version, and need no list
		numbers, err = e.registry.SubjectVersions(ctx, name)
	}
	if err != nil {
		return err
	}
	for _, number := range numbers {
		v := newest
		if number != v.Version {
			if v, err = e.registry.SchemaByVersion(ctx, name, number); err != nil {
				return err
			}
		}
		s.left = append(s.left, v)
	}
	return nil
}

func (e schemaExporter) writeUpTo(ctx context.Context, name string, last int) {
	for s := e.subjects[name]; s != nil && len(s.left) > 0 && s.left[0].Version <= last; {
		v := s.left[0]
		s.left = s.left[1:]
		for _, r := range v.References {
			e.writeUpTo(ctx, schemaclient.ReferencedSubject(name, r), r.Version)
		}
		if err := e.write(ctx, sr.SubjectVersion{Subject: name, Version: v.Version}, v); err != nil {
			e.warnf("left out version %d of subject %q, which a registry would refuse: %v", v.Version, name, err)
		}
		if len(s.left) == 0 {
			s.history = nil // a parsed schema is many times as large as its text
		}
	}
}

// SchemaByVersion implements schemaclient.Source for the versions that are in the file.
func (e schemaExporter) SchemaByVersion(_ context.Context, name string, number int) (schemaclient.Schema, error) {
	if v, ok := e.written[sr.SubjectVersion{Subject: name, Version: number}]; ok {
		return v, nil
	}
	return schemaclient.Schema{}, fmt.Errorf("version %d of subject %q is not in the file", number, name)
}

func (e schemaExporter) write(ctx context.Context, at sr.SubjectVersion, v schemaclient.Schema) error {
	s := e.subjects[at.Subject]
	parsed, err := schemaclient.Parse(ctx, e, at.Subject, v)
	if err != nil {
		return err
	}
	text, err := textOf(v, s.latest)
	if err != nil {
		return err
	}
	entry := fields{{"subject", at.Subject}}
	if s.count == 0 {
		entry = append(entry, field{"compatibility", s.rules.Level})
	}
	if at.Version != s.count+1 {
		entry = append(entry, field{"version", at.Version})
	}
	if at.Version != s.latest.Version+1 {
		e.warnf("version %d of subject %q follows a deleted one, so another cluster will give it a lower number",
			at.Version, at.Subject)
	}
	var references []string
	for _, r := range v.References {
		references = append(references, fmt.Sprintf("%s=%s:%d", r.Name, r.Subject, r.Version))
	}
	entry = append(entry, fields{
		{"breaking", s.wouldRefuse(parsed)}, {"type", strings.ToLower(string(v.Type))},
		{"reference", references}, {"schema", text},
	}...)
	if e.add("schemas", entry) {
		e.written[at], s.latest = v, v
		s.history = comparedAt(s.rules.Level, append(s.history, parsed))
		s.count++
	}
	return nil
}

// wouldRefuse reports whether the subject's level forbids next after the versions that have been written.
func (s *exportedSubject) wouldRefuse(next *schema.Schema) bool {
	return slices.ContainsFunc(s.history, func(old *schema.Schema) bool {
		reasons, err := incompatibilities(s.rules.Level, old, next, schema.Options{})
		return err != nil || len(reasons) > 0
	})
}

// textOf returns the schema alone if that says everything, and otherwise the registry's JSON around it.
func textOf(v, previous schemaclient.Schema) (string, error) {
	// A version inherits the metadata and the rules of the previous one, unless it has empty ones.
	if previous.Metadata != nil && v.Metadata == nil {
		v.Metadata = json.RawMessage("{}")
	}
	if previous.RuleSet != nil && v.RuleSet == nil {
		v.RuleSet = json.RawMessage("{}")
	}
	read, err := schemaclient.FromText(v.Text, string(v.Type))
	isPlain := err == nil && read.Text == strings.TrimRight(v.Text, " \t\n")
	if isPlain && v.Metadata == nil && v.RuleSet == nil {
		return v.Text, nil
	}
	whole, err := json.Marshal(schemaclient.Schema{Text: v.Text, Metadata: v.Metadata, RuleSet: v.RuleSet})
	return string(whole), err
}
