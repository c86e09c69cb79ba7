package schemaview

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/files/textfile"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaclient"
)

// Proposal is a schema as a user gives it.
type Proposal struct {
	Schema     string               `json:"schema"`
	Type       schema.Type          `json:"type"`       // the default is Avro
	References []sr.SchemaReference `json:"references"` // without a version, the latest
}

// Registration is the result of registering or checking a schema.
type Registration struct {
	DryRun     bool     `json:"dry_run"`
	Compatible bool     `json:"compatible"`
	Conflicts  []string `json:"conflicts"`
	Warnings   []string `json:"warnings"`
	Version    int      `json:"version,omitempty"`
	ID         int      `json:"id,omitempty"`
	// Uncompared is set by a dry run for a subject without versions, whose name may be mistyped.
	Uncompared bool `json:"-"`
}

// Add registers a schema, unless the subject has it. A dry run reports an incompatible schema in its result.
func Add(ctx context.Context, c relay.Caller, subject string, p Proposal, dryRun bool) (Registration, error) {
	client, result := clientOf(c), Registration{DryRun: dryRun, Conflicts: []string{}, Warnings: []string{}}
	s, err := p.resolve(ctx, client, subject)
	if err != nil {
		return result, kafkaError(err)
	}
	v := sr.SubjectVersion{Subject: subject}
	result.Warnings = append(result.Warnings, client.Warnings(ctx, v, s)...)
	if dryRun {
		_, err := client.SubjectVersions(ctx, subject)
		if result.Uncompared = schemaclient.Code(err) == sr.ErrSubjectNotFound.Code; result.Uncompared {
			result.Warnings = append(result.Warnings, fmt.Sprintf("the subject %.200q has no versions to compare with", subject))
		}
		checked, err := client.Check(ctx, v, s)
		result.Compatible, result.Conflicts = checked.Is, append(result.Conflicts, checked.Messages...)
		return result, kafkaError(err)
	}
	result.ID, result.Version, err = client.Register(ctx, subject, s)
	result.Compatible = err == nil
	return result, kafkaError(err)
}

// resolve reads the text as a command reads a file, so that both register the same bytes.
func (p Proposal) resolve(ctx context.Context, client schemaclient.Client, subject string) (s schemaclient.Schema, err error) {
	text, err := textfile.Decode([]byte(p.Schema))
	if err == nil {
		s, err = schemaclient.FromText(text, string(cmp.Or(p.Type, schema.Avro)))
	}
	if err != nil {
		return s, fmt.Errorf("the schema cannot be read: %w", err)
	}
	if len(p.References) > schema.MaxReferences {
		return s, fmt.Errorf("the schema has %d references, and the limit is %d", len(p.References), schema.MaxReferences)
	}
	for _, r := range p.References {
		if r.Version <= 0 {
			latest, err := client.SchemaByVersion(ctx, schemaclient.ReferencedSubject(subject, r), schemaclient.Latest)
			if err != nil {
				return s, fmt.Errorf("the reference %.200q: %v", r.Name, schemaclient.Plain(err))
			}
			r.Version = latest.Version
		}
		replaced := func(old sr.SchemaReference) bool { return old.Name == r.Name }
		s.References = append(slices.DeleteFunc(s.References, replaced), r)
	}
	return s, nil
}

// Deletion is the versions of a subject that are to be deleted.
type Deletion struct {
	Subject   string `json:"subject"`
	Versions  []int  `json:"versions"`
	Permanent bool   `json:"permanent"`

	target  sr.SubjectVersion
	hasLive bool // one of Versions is not deleted yet
}

// PlanDeletion plans the deletion of one version or, for the version 0, of all. A permanent one includes versions that
// are already soft-deleted.
func PlanDeletion(ctx context.Context, c relay.Caller, v sr.SubjectVersion, permanent bool) (Deletion, error) {
	list := func(ctx context.Context) ([]int, error) {
		versions, err := clientOf(c).SubjectVersions(ctx, v.Subject)
		return slices.DeleteFunc(versions, func(n int) bool { return v.Version != 0 && n != v.Version }), err
	}
	live, err := list(ctx)
	d := Deletion{Subject: v.Subject, Versions: live, Permanent: permanent, target: v, hasLive: len(live) > 0}
	if permanent && (err == nil || schemaclient.Missing(err)) {
		d.Versions, err = list(sr.WithParams(ctx, sr.ShowDeleted))
	}
	if err == nil && len(d.Versions) == 0 {
		return d, kafkaerr.New(kerr.ResourceNotFound,
			"the subject %.200q has no version %d, or it is already deleted", v.Subject, v.Version)
	}
	return d, kafkaError(err)
}

// Apply deletes the versions.
func (d Deletion) Apply(ctx context.Context, c relay.Caller) (err error) {
	if d.hasLive {
		err = clientOf(c).Delete(ctx, d.target, false)
	}
	if err == nil && d.Permanent {
		err = clientOf(c).Delete(ctx, d.target, true)
	}
	return kafkaError(err)
}
