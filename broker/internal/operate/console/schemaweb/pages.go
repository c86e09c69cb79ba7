package schemaweb

import (
	"embed"
	"html/template"
	"net/http"
	"slices"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/schema/schemaclient"
)

//go:embed templates
var files embed.FS

type pages struct{ templates *ui.Templates }

func newPages() pages {
	return pages{ui.NewTemplates(files, template.FuncMap{
		"subjectURL":        ui.SubjectURL,
		"schemaType":        ui.SchemaType,
		"referencedSubject": schemaclient.ReferencedSubject,
	})}
}

func (p pages) list(w http.ResponseWriter, r *web.Request) error {
	if r.Param("register") != "" {
		return p.newSchema(w, r)
	}
	listed, err := list(r)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "list.html", ui.Page{Title: "Schemas", Section: ui.Schemas, Data: listed})
}

// screen is the data of subject.html.
type screen struct {
	Shown      schemaview.Subject
	Deleted    bool
	Choices    []int // of versions, the newest first
	Previous   int   // the version before the one that is shown, or 0
	Compared   int   // the version from which Difference leads, or 0
	Difference difference
}

func (p pages) subject(w http.ResponseWriter, r *web.Request) error {
	shown, err := describe(r)
	if err != nil {
		return err
	}
	at, isLive := slices.BinarySearch(shown.Versions, shown.Version)
	s := screen{Shown: shown, Deleted: !isLive, Choices: slices.Clone(shown.Versions)}
	if at > 0 {
		s.Previous = shown.Versions[at-1]
	}
	if s.Deleted {
		s.Choices = slices.Insert(s.Choices, at, shown.Version)
	}
	slices.Reverse(s.Choices)
	if r.Param("compare") != "" {
		other, err := versionIn(r, "compare")
		if err != nil {
			return err
		}
		s.Compared = other.Version
		if s.Difference, err = compare(other, shown); err != nil {
			return err
		}
	}
	return p.templates.Render(w, r, "subject.html", ui.Page{
		Title: shown.Subject, Section: ui.Schemas, Crumbs: []ui.Link{{Text: "Schemas", URL: "/schemas"}}, Data: s,
	})
}
