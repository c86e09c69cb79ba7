package schemaclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/schema"
)

// Client is the library's client, with its own calls for whole schemas. Those of the library fail on a type or a rule
// that it does not know, and on the subject "..", so one odd subject would break a list for every user.
type Client struct{ *sr.Client }

// Schema is a schema as the REST API has it. Metadata and rules are passed on unread.
type Schema struct {
	Subject    string               `json:"subject,omitempty"`
	Version    int                  `json:"version,omitempty"`
	ID         int                  `json:"id,omitempty"`
	GUID       string               `json:"guid,omitempty"`
	Type       schema.Type          `json:"schemaType,omitempty"`
	Text       string               `json:"schema"`
	References []sr.SchemaReference `json:"references,omitempty"`
	Metadata   json.RawMessage      `json:"metadata,omitempty"`
	RuleSet    json.RawMessage      `json:"ruleSet,omitempty"`
}

// content leaves out where the schema is registered.
func (s Schema) content() Schema {
	s.Subject, s.Version, s.ID, s.GUID = "", 0, 0, ""
	return s
}

func segment(name string) string {
	if name == "." || name == ".." {
		return strings.ReplaceAll(name, ".", "%2E")
	}
	return url.PathEscape(name)
}

// versionPath returns the path of one version, or of all for the version 0.
func versionPath(subject string, version int) string {
	path := "/subjects/" + segment(subject) + "/versions"
	switch version {
	case 0:
		return path
	case Latest:
		return path + "/latest"
	}
	return path + "/" + strconv.Itoa(version)
}

func call[T any](ctx context.Context, c Client, method, path string, body any) (result T, err error) {
	if strings.Contains(path, "//") { // which the library would shorten to another route
		return result, &Refusal{http.StatusNotFound, sr.ErrSubjectNotFound.Code, "the name of the subject is empty"}
	}
	err = c.Do(ctx, method, path, body, &result)
	return result, err
}

func (c Client) get(ctx context.Context, path string) (Schema, error) {
	s, err := call[Schema](ctx, c, http.MethodGet, path, nil)
	s.Type = cmp.Or(s.Type, schema.Avro)
	return s, err
}

// SubjectVersions returns the numbers of a subject's versions.
func (c Client) SubjectVersions(ctx context.Context, subject string) ([]int, error) {
	return call[[]int](ctx, c, http.MethodGet, versionPath(subject, 0), nil)
}

// SchemaByVersion returns a version, which may be Latest.
func (c Client) SchemaByVersion(ctx context.Context, subject string, version int) (Schema, error) {
	return c.get(ctx, versionPath(subject, version))
}

// SchemaByID returns the schema that has an id.
func (c Client) SchemaByID(ctx context.Context, id int) (Schema, error) {
	s, err := c.get(ctx, "/schemas/ids/"+strconv.Itoa(id))
	s.ID = id
	return s, err
}

// SchemaByGUID returns the schema that has a GUID.
func (c Client) SchemaByGUID(ctx context.Context, guid string) (Schema, error) {
	return c.get(ctx, "/schemas/guids/"+segment(guid))
}

// Register adds a schema to a subject unless it is there, and returns its id and version.
func (c Client) Register(ctx context.Context, subject string, s Schema) (id, version int, err error) {
	added, err := call[Schema](ctx, c, http.MethodPost, versionPath(subject, 0), s.content())
	if err != nil || added.Version > 0 {
		return added.ID, added.Version, err
	}
	// Older registries respond with the id alone.
	found, err := c.Find(ctx, subject, s)
	if err != nil {
		err = fmt.Errorf("the schema is registered with id %d, but its version is unknown: %w", added.ID, Plain(err))
	}
	return added.ID, found.Version, err
}

// Find returns the version of a subject that has a schema.
func (c Client) Find(ctx context.Context, subject string, s Schema) (Schema, error) {
	return call[Schema](ctx, c, http.MethodPost, "/subjects/"+segment(subject), s.content())
}

// Delete deletes one version or, for the version 0, all. Only a deleted version can be deleted permanently.
func (c Client) Delete(ctx context.Context, v sr.SubjectVersion, permanent bool) error {
	path := "/subjects/" + segment(v.Subject)
	if v.Version != 0 {
		path = versionPath(v.Subject, v.Version)
	}
	if permanent {
		ctx = sr.WithParams(ctx, sr.RawParams(url.Values{"permanent": {"true"}}))
	}
	_, err := call[json.RawMessage](ctx, c, http.MethodDelete, path, nil)
	return err
}

// SetLevel sets the compatibility level of a subject, or the default for "".
func (c Client) SetLevel(ctx context.Context, subject, level string) error {
	path := strings.TrimSuffix("/config/"+segment(subject), "/")
	_, err := call[struct{}](ctx, c, http.MethodPut, path, map[string]string{"compatibility": level})
	return err
}

// Check compares a schema with one version or, for the version 0, with those that the subject's level names.
func (c Client) Check(ctx context.Context, v sr.SubjectVersion, s Schema) (sr.CheckCompatibilityResult, error) {
	path := "/compatibility" + versionPath(v.Subject, v.Version)
	return call[sr.CheckCompatibilityResult](sr.WithParams(ctx, sr.Verbose), c, http.MethodPost, path, s.content())
}

// Rules are the settings that apply to a subject.
type Rules struct {
	Level     string `json:"compatibilityLevel"`
	Policy    string `json:"compatibilityPolicy"`
	Normalize bool   `json:"normalize"`
	Mode      string `json:"mode"`
}

// String lists the settings that have a value.
func (r Rules) String() string {
	all := []string{"compatibility=" + r.Level, "compatibilityPolicy=" + r.Policy, "mode=" + r.Mode}
	if r.Normalize {
		all = append(all, "normalize=true")
	}
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return strings.HasSuffix(s, "=") }), " ")
}

// Rules returns the settings that apply to a subject, or the defaults for "".
func (c Client) Rules(ctx context.Context, subject string) (r Rules, err error) {
	ctx = sr.WithParams(ctx, sr.DefaultToGlobal)
	for _, route := range []string{"/config/", "/mode/"} {
		if err := c.Do(ctx, http.MethodGet, strings.TrimSuffix(route+segment(subject), "/"), nil, &r); err != nil {
			return r, err
		}
	}
	return r, nil
}

// Settings returns the compatibility level and the mode that apply to a subject.
func (c Client) Settings(ctx context.Context, subject string) (level, mode string, err error) {
	r, err := c.Rules(ctx, subject)
	return r.Level, r.Mode, err
}
