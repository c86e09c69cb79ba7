package declared

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/admin"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaclient"
)

const schemasTopic = "_schemas"

// schemaPlanner is the registry as it will be when the versions that have been planned so far are in it.
type schemaPlanner struct {
	*Plan
	registry schemaclient.Client
	subjects map[string]*subject
	mirrored bool
}

type subject struct {
	*rules // nil before readRules

	newLevel bool
	hasLevel bool                        // the file declares it
	versions []int                       // stored and planned
	planned  map[int]schemaclient.Schema // by the numbers that they are expected to get
	assigned map[int]int                 // the numbers that they have got instead
	numbers  map[int]int                 // the versions of the entries, by the numbers that the file gives them
	declared int                         // the version of the latest entry in the file so far
	entries  int                         // how many the file has
	older    int                         // how many of the next entries precede one that is registered
}

// rules decide whether a subject takes another version, and under which number.
type rules struct {
	level    string
	writable bool
	highest  int // of all versions, also deleted ones
}

func (p *Plan) planSchemas(ctx context.Context) error {
	if len(p.state.schemas) == 0 {
		return nil
	}
	registry, err := p.target.Registry(ctx)
	if err != nil {
		return p.state.schemas[0].wrap(err)
	}
	// The mode does not show a mirror. If the topic cannot be read, the registry refuses the first change.
	stored, _ := admin.DescribeSettings(ctx, p.target.Cluster, admin.Target{Role: admin.Controller},
		kmsg.ConfigResourceTypeTopic, []string{schemasTopic}, mirrorKey)
	planner := &schemaPlanner{p, registry, map[string]*subject{}, stored[schemasTopic][mirrorKey].Value != ""}
	for _, plan := range []func(context.Context, version) error{planner.planSubject, planner.planVersion} {
		for _, v := range p.state.schemas {
			if err := plan(ctx, v); err != nil {
				return v.failure(err)
			}
		}
	}
	planner.findLaterVersions()
	return planner.findUndeclaredLevels(ctx)
}

// failure returns nil for nil.
func (v version) failure(err error) error {
	if err == nil {
		return nil
	}
	return v.errorf("subject %.200q: %w", v.Subject, schemaclient.Plain(err))
}

func (p *schemaPlanner) readSubject(ctx context.Context, name string) (*subject, error) {
	versions, err := p.registry.SubjectVersions(ctx, name)
	if err != nil && !schemaclient.Missing(err) {
		return nil, err
	}
	return &subject{
		versions: versions, planned: map[int]schemaclient.Schema{}, assigned: map[int]int{}, numbers: map[int]int{},
	}, nil
}

// readRules reads what only a change of a subject needs. Most subjects of a file do not change.
func (p *schemaPlanner) readRules(ctx context.Context, name string) error {
	s := p.subjects[name]
	if s.rules != nil {
		return nil
	}
	level, mode, err := p.registry.Settings(ctx, name)
	if err != nil {
		return err
	}
	all, err := p.registry.SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), name)
	if err != nil && !schemaclient.Missing(err) {
		return err
	}
	s.rules = &rules{level: level, writable: mode == "READWRITE", highest: slices.Max(append(all, 0))}
	return nil
}

func (p *schemaPlanner) planSubject(ctx context.Context, v version) (err error) {
	if p.subjects[v.Subject] == nil {
		if p.subjects[v.Subject], err = p.readSubject(ctx, v.Subject); err != nil {
			return err
		}
	}
	s := p.subjects[v.Subject]
	if s.entries > 0 && len(s.versions) > 0 {
		if _, err := p.registry.Find(ctx, v.Subject, v.Schema); err == nil { // planVersion reports errors
			s.older = s.entries
		}
	}
	s.entries++
	s.hasLevel = s.hasLevel || v.level != "" && v.level != resetValue
	return p.planLevel(ctx, v)
}

// skipsReadOnly warns of a subject that cannot change, as in the registry of a mirror.
func (p *schemaPlanner) skipsReadOnly(v version, key, present, declared string) bool {
	if p.subjects[v.Subject].writable && !p.mirrored {
		return false
	}
	p.unchangeable(v.place, Drift{Kind: "schema", Name: v.Subject, Key: key, Cluster: present, File: declared})
	p.warnf(v.place, "subject %q differs, but is left alone; it is a mirror, or its mode is not READWRITE", v.Subject)
	return true
}

func (p *schemaPlanner) planVersion(ctx context.Context, v version) error {
	s := p.subjects[v.Subject]
	if v.breaking && !s.hasLevel { // after an interruption, nothing else would say what the level was
		return errors.New("a breaking version needs the subject's compatibility in the file; name a level in one entry")
	}
	precedesRegistered := s.older > 0
	s.older--
	v.References = slices.Clone(v.References)
	needsPlanned, err := p.pinReferences(ctx, v)
	if err == nil && !needsPlanned {
		if found, err := p.registry.Find(ctx, v.Subject, v.Schema); !schemaclient.Missing(err) {
			s.declared, s.numbers[v.number] = found.Version, found.Version
			return err
		}
	}
	if number := s.plannedAs(v.Schema); number > 0 { // a registry keeps a schema only once in a subject
		s.declared, s.numbers[v.number] = number, number
		return nil
	}
	if precedesRegistered || p.wasRetired(ctx, v) { // registering it would make it the latest
		p.unchangeable(v.place, Drift{Kind: "schema", Name: v.Subject, Key: "schema", File: v.Text})
		p.warnf(v.place, "this schema is skipped, because subject %q has a later version; remove the entry", v.Subject)
		return nil
	}
	if err := p.readRules(ctx, v.Subject); err != nil {
		return err
	}
	if p.skipsReadOnly(v, "schema", "", v.Text) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := p.check(ctx, v, needsPlanned || s.newLevel || len(s.planned) > 0); err != nil {
		if _, missing := p.registry.Find(ctx, v.Subject, v.Schema); missing == nil {
			return errOvertaken
		}
		return err
	}
	s.highest++
	number := s.highest
	s.versions, s.planned[number], s.declared = append(s.versions, number), v.Schema, number
	s.numbers[v.number] = number
	details := fmt.Sprintf("version %d (%s)", number, v.Type)
	if v.breaking {
		details += ", without a check of its compatibility"
	}
	p.add(v.place, Change{Kind: "schema", Name: v.Subject, New: details})
	p.steps = append(p.steps, func(ctx context.Context) error { return v.failure(p.register(ctx, v, number)) })
	return nil
}

// plannedAs returns the planned version that equals next, or 0.
func (s *subject) plannedAs(next schemaclient.Schema) int {
	for number, planned := range s.planned {
		if reflect.DeepEqual(planned, next) {
			return number
		}
	}
	return 0
}

// findLaterVersions names the subjects whose last entry will not be their latest version, which serializers use.
func (p *schemaPlanner) findLaterVersions() {
	last := map[string]int{}
	for i, v := range p.state.schemas {
		last[v.Subject] = i
	}
	for i, v := range p.state.schemas {
		s := p.subjects[v.Subject]
		if last[v.Subject] != i || s.declared == 0 || len(s.versions) == 0 || s.declared >= slices.Max(s.versions) {
			continue
		}
		latest := slices.Max(s.versions)
		p.Drift = append(p.Drift, Drift{
			"schema", v.Subject, "version", strconv.Itoa(latest), strconv.Itoa(s.declared), "undeclared", string(v.place),
		})
		p.warnf(v.place, "the last entry of subject %q is its version %d, but its latest version is %d; "+
			"make that one the last entry, or delete it", v.Subject, s.declared, latest)
	}
}

// wasRetired reports whether v is a deleted version of a subject that has a later one.
func (p *schemaPlanner) wasRetired(ctx context.Context, v version) bool {
	s := p.subjects[v.Subject]
	stored := s.versions[:len(s.versions)-len(s.planned)]
	if len(stored) == 0 {
		return false
	}
	found, err := p.registry.Find(sr.WithParams(ctx, sr.ShowDeleted), v.Subject, v.Schema)
	return err == nil && found.Version < slices.Max(stored)
}

// register corrects the references to planned versions that have got other numbers.
func (p *schemaPlanner) register(ctx context.Context, v version, expected int) (err error) {
	for i, r := range v.References {
		if s := p.subjects[schemaclient.ReferencedSubject(v.Subject, r)]; s != nil {
			v.References[i].Version = cmp.Or(s.assigned[r.Version], r.Version)
		}
	}
	s := p.subjects[v.Subject]
	if !v.breaking || s.level == "NONE" {
		_, s.assigned[expected], err = p.registry.Register(ctx, v.Subject, v.Schema)
		return err
	}
	if err = p.registry.SetLevel(ctx, v.Subject, "NONE"); err == nil {
		_, s.assigned[expected], err = p.registry.Register(ctx, v.Subject, v.Schema)
	}
	if schemaclient.Code(err) == http.StatusConflict { // another run has restored the level in between
		err = errOvertaken
	}
	return cmp.Or(p.registry.SetLevel(ctx, v.Subject, s.level), err)
}

// pinReferences gives a reference without a version that of the subject's previous entry, or else its latest. One
// with a version means the entry that has this number, if there is one.
func (p *schemaPlanner) pinReferences(ctx context.Context, v version) (needsPlanned bool, err error) {
	for i := range v.References {
		r := &v.References[i]
		name := schemaclient.ReferencedSubject(v.Subject, *r)
		if s := p.subjects[name]; s != nil {
			if r.Version <= 0 && s.declared == 0 {
				return false, fmt.Errorf("it refers to %q, which is declared after it; move that entry up", name)
			}
			if r.Version <= 0 {
				r.Version = s.declared
			} else {
				r.Version = cmp.Or(s.numbers[r.Version], r.Version)
			}
			_, planned := s.planned[r.Version]
			needsPlanned = needsPlanned || planned
		} else if r.Version <= 0 {
			latest, err := p.registry.SchemaByVersion(ctx, name, schemaclient.Latest)
			if err != nil {
				return false, fmt.Errorf("its reference %q: %w", r.Name, schemaclient.Plain(err))
			}
			r.Version = latest.Version
		}
	}
	return needsPlanned, nil
}

// SchemaByVersion implements schemaclient.Source.
func (p *schemaPlanner) SchemaByVersion(ctx context.Context, name string, number int) (schemaclient.Schema, error) {
	if s := p.subjects[name]; s != nil {
		if planned, ok := s.planned[number]; ok {
			return planned, nil
		}
	}
	return p.registry.SchemaByVersion(ctx, name, number)
}

// check leaves the verdict to the registry, unless that would need the changes that are planned before v.
func (p *schemaPlanner) check(ctx context.Context, v version, followsChanges bool) (err error) {
	var reasons []string
	s := p.subjects[v.Subject]
	if followsChanges || v.breaking || len(s.versions) == 0 {
		if reasons, err = p.compare(ctx, v, s); err != nil || len(reasons) == 0 {
			return err
		}
	} else {
		verdict, err := p.registry.Check(ctx, sr.SubjectVersion{Subject: v.Subject}, v.Schema)
		if err != nil || verdict.Is {
			return err
		}
		reasons = verdict.Messages
	}
	return fmt.Errorf("the schema is not %s compatible (%.500s); change it, or its compatibility",
		s.level, strings.Join(reasons, "; "))
}

// compare is lenient where registries differ, since they have the last word.
func (p *schemaPlanner) compare(ctx context.Context, v version, s *subject) (reasons []string, err error) {
	next, err := schemaclient.Parse(ctx, p, v.Subject, v.Schema)
	if err != nil || v.breaking {
		return nil, err
	}
	for _, number := range slices.Backward(comparedAt(s.level, s.versions)) {
		text, err := p.SchemaByVersion(ctx, v.Subject, number)
		if err != nil {
			return nil, err
		}
		old, err := schemaclient.Parse(ctx, p, v.Subject, text)
		if err == nil {
			reasons, err = incompatibilities(s.level, old, next, schema.Options{Lenient: true})
		}
		if err != nil || len(reasons) > 0 {
			return reasons, err
		}
	}
	return nil, nil
}

// comparedAt returns those of a subject's versions with which a level compares the next one.
func comparedAt[V any](level string, versions []V) []V {
	switch {
	case level == "NONE":
		return nil
	case strings.HasSuffix(level, "_TRANSITIVE"):
		return versions
	}
	return versions[max(0, len(versions)-1):]
}

func incompatibilities(level string, old, next *schema.Schema, opts schema.Options) (reasons []string, err error) {
	if !strings.HasPrefix(level, "FORWARD") {
		reasons, err = next.CanRead(old, opts)
	}
	if err == nil && len(reasons) == 0 && !strings.HasPrefix(level, "BACKWARD") {
		reasons, err = old.CanRead(next, opts)
	}
	return reasons, err
}
