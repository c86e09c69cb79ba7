package schemaweb

import (
	"fmt"
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/files/textfile"
	"gregor/internal/schema"
	"gregor/internal/schema/schemaclient"
)

// maxSchemaBody leaves room for the largest schema, escaped in a form or in JSON.
const maxSchemaBody = 4 << 20

func register(r *web.Request, subject string, p schemaview.Proposal, dryRun bool) (schemaview.Registration, error) {
	if err := r.Reserve(requestMemory); err != nil {
		return schemaview.Registration{}, err
	}
	result, err := schemaview.Add(r.Context(), r.Caller, subject, p, dryRun)
	if dryRun {
		return result, err
	}
	return result, r.Audit("register schema", err, "subject", subject, "version", result.Version)
}

func registerSchema(w http.ResponseWriter, r *web.Request) error {
	var proposal schemaview.Proposal
	if err := r.OnlyParams("dry_run"); err != nil {
		return err
	}
	if err := r.ReadJSON(&proposal, maxSchemaBody); err != nil {
		return err
	}
	dryRun, err := r.DryRun()
	if err != nil {
		return err
	}
	result, err := register(r, r.Name("subject"), proposal, dryRun)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, result)
}

// schemaForm is the data of register.html.
type schemaForm struct {
	Subject, Schema, References string
	Type                        schema.Type
	Checked                     *schemaview.Registration
}

// Types returns the choices of the form.
func (schemaForm) Types() []schema.Type {
	return []schema.Type{schema.Avro, schema.Protobuf, schema.JSON}
}

// newSchema shows the form. For a subject that exists, it begins with the latest version.
func (p pages) newSchema(w http.ResponseWriter, r *web.Request) error {
	form := schemaForm{Subject: r.Param("subject")}
	if form.Subject == "" {
		return p.renderForm(w, r, form, nil)
	}
	if err := r.Reserve(requestMemory); err != nil {
		return err
	}
	latest, err := schemaview.Describe(r.Context(), r.Caller, form.Subject, schemaclient.Latest)
	if err == nil { // otherwise the form is empty
		form.Schema, form.Type = latest.Readable(), latest.Type
		for _, reference := range latest.References {
			form.References += fmt.Sprintf("%s=%s:%d\n", reference.Name, reference.Subject, reference.Version)
		}
	}
	return p.renderForm(w, r, form, nil)
}

func (p pages) renderForm(w http.ResponseWriter, r *web.Request, form schemaForm, refused error) error {
	crumbs := []ui.Link{{Text: "Schemas", URL: "/schemas"}}
	page := ui.Page{Title: "Register a schema", Section: ui.Schemas, Crumbs: crumbs, Data: form}
	return p.templates.Render(w, r, "register.html", page.Refused(refused))
}

// submitSchema only checks the schema, unless the button Register was pressed.
func (p pages) submitSchema(w http.ResponseWriter, r *web.Request) error {
	form := schemaForm{
		Subject: trimPasted(r.Param("subject")), Schema: r.Param("schema"), References: r.Param("references"),
		Type: schema.Type(r.Param("type")),
	}
	proposal, err := form.proposal()
	if err != nil {
		return p.renderForm(w, r, form, err)
	}
	result, err := register(r, form.Subject, proposal, r.Param("action") != "register")
	if err != nil {
		return p.renderForm(w, r, form, err)
	}
	if result.DryRun {
		form.Checked = &result
		return p.renderForm(w, r, form, nil)
	}
	message := fmt.Sprintf("The schema is version %d, with id %d.", result.Version, result.ID)
	for _, warning := range result.Warnings {
		message += " Warning: " + warning + "."
	}
	return web.Redirect(w, r, fmt.Sprintf("%s?version=%d", ui.SubjectURL(form.Subject), result.Version), message)
}

func (f schemaForm) proposal() (schemaview.Proposal, error) {
	p := schemaview.Proposal{Schema: f.Schema, Type: f.Type}
	if f.Subject == "" {
		return p, web.BadRequest("the subject is missing; name it after the topic, as in orders-value")
	}
	for line := range strings.Lines(f.References) {
		if line = trimPasted(line); line == "" {
			continue
		}
		reference, err := schemaclient.ParseReference(line)
		if err != nil {
			return p, web.BadRequest("the reference %.200q: %v", line, err)
		}
		p.References = append(p.References, reference)
	}
	return p, nil
}

// trimPasted removes the spaces, line ends and byte order mark that come with pasted text.
func trimPasted(text string) string { return strings.Trim(textfile.TrimMark(text), " \t\r\n") }
