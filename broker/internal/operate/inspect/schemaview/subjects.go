package schemaview

import (
	"context"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaclient"
)

// Summary names one version of a subject.
type Summary struct {
	Subject string      `json:"subject"`
	Version int         `json:"version"`
	ID      int         `json:"id"`
	Type    schema.Type `json:"type"`
}

func summaryOf(subject string, s schemaclient.Schema) Summary {
	return Summary{subject, s.Version, s.ID, s.Type}
}

// Listed is a page of subjects, each with its latest version.
type Listed struct {
	listing.Page[Summary]
	Enabled bool `json:"enabled"`
}

// List returns the subjects that the user may read. It fetches the schemas of only one page.
func List(ctx context.Context, c relay.Caller, q listing.Query) (Listed, error) {
	out := Listed{Page: listing.Page[Summary]{Items: []Summary{}}, Enabled: Enabled(ctx, c)}
	if !out.Enabled {
		return out, nil
	}
	client := clientOf(c)
	names, err := client.Subjects(ctx)
	if err != nil {
		return out, kafkaError(err)
	}
	page, err := listing.Table[string]{Name: func(name *string) string { return *name }}.Page(names, q)
	out.Total, out.Next = page.Total, page.Next
	for _, name := range page.Items {
		switch latest, err := client.SchemaByVersion(ctx, name, schemaclient.Latest); {
		case err == nil:
			out.Items = append(out.Items, summaryOf(name, latest))
		case !schemaclient.Missing(err): // otherwise it has just been deleted
			return out, kafkaError(err)
		}
	}
	return out, err
}

// Subject is one version of a subject in full.
type Subject struct {
	Summary
	GUID          string               `json:"guid"`
	Schema        string               `json:"schema"`
	References    []sr.SchemaReference `json:"references"`
	Versions      []int                `json:"versions"` // that are not deleted
	Compatibility string               `json:"compatibility"`
	Mode          string               `json:"mode"`
}

// Readable returns the schema's text with line breaks.
func (s Subject) Readable() string {
	return schemaclient.Readable(schemaclient.Schema{Text: s.Schema, Type: s.Type})
}

// Describe returns a version, which may be schemaclient.Latest. A number also finds a soft-deleted version, because
// records may still use it.
func Describe(ctx context.Context, c relay.Caller, subject string, version int) (Subject, error) {
	client, lookup := clientOf(c), ctx
	if version != schemaclient.Latest {
		lookup = sr.WithParams(ctx, sr.ShowDeleted)
	}
	found, err := client.SchemaByVersion(lookup, subject, version)
	if err != nil {
		return Subject{}, kafkaError(err)
	}
	subject = found.Subject // which may be in another context
	out := Subject{
		Summary: summaryOf(subject, found), GUID: found.GUID, Schema: found.Text,
		References: append([]sr.SchemaReference{}, found.References...),
	}
	if out.Versions, err = client.SubjectVersions(ctx, subject); schemaclient.Missing(err) {
		out.Versions, err = []int{}, nil
	}
	if err == nil {
		out.Compatibility, out.Mode, err = client.Settings(ctx, subject)
	}
	if schemaclient.Missing(err) { // the user may read only this version, as a reference
		out.Versions, err = []int{found.Version}, nil
	}
	return out, kafkaError(err)
}
