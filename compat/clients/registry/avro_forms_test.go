package registry

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/jars"
	"gregor/internal/schema/schematest"
	"gregor/internal/testkit/seedtest"
)

// avroProof talks to a registry and to one run of AvroForms.java.
type avroProof struct {
	url       string
	questions *json.Encoder
	answers   *json.Decoder
}

func TestAvroAgreesWithJava(t *testing.T) {
	classPath, err := jars.Avro().Compile(t.Context(), filepath.Join(harness.CompatDir(t), "java", "AvroForms.java"))
	check(t, err)
	cmd := jars.Java(t.Context(), classPath, "AvroForms")
	questions, err := cmd.StdinPipe()
	check(t, err)
	answers, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	_, url := start(t)
	p := avroProof{url, json.NewEncoder(questions), json.NewDecoder(answers)}
	t.Run("verdicts", p.verdicts)
	t.Run("forms", func(t *testing.T) {
		count := uint64(40)
		if long.Enabled() {
			count = 1000
		}
		for seed := range seedtest.Range(t, count) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { p.forms(t, seed) })
		}
	})
}

func (p avroProof) ask(t *testing.T, operation string, texts ...string) (answer struct{ Text, Error string }) {
	t.Helper()
	check(t, p.questions.Encode(append([]string{operation}, texts...)))
	check(t, p.answers.Decode(&answer))
	return answer
}

func (p avroProof) java(t *testing.T, operation string, texts ...string) string {
	t.Helper()
	answer := p.ask(t, operation, texts...)
	if answer.Error != "" {
		t.Fatalf("%s: %s in\n%s", operation, answer.Error, texts)
	}
	return answer.Text
}

func (p avroProof) post(t *testing.T, path, text string, references []any) int {
	t.Helper()
	var response struct{ ID int }
	call(t, p.url+"/subjects/"+path, map[string]any{"schema": text, "references": references}, &response)
	return response.ID
}

func (p avroProof) fetch(t *testing.T, id int, format string) string {
	t.Helper()
	var response struct{ Schema string }
	call(t, fmt.Sprintf("%s/schemas/ids/%d?format=%s", p.url, id, format), nil, &response)
	return response.Schema
}

// wantID demands that both a lookup and a registration find a schema.
func (p avroProof) wantID(t *testing.T, id int, subject, query, text string, references []any) {
	t.Helper()
	for _, path := range []string{subject + "/versions" + query, subject + query} {
		if got := p.post(t, path, text, references); got != id {
			t.Fatalf("%s: id %d is\n%s\nbut this has id %d:\n%s", path, id, p.fetch(t, id, "resolved"), got, text)
		}
	}
}

// forms registers files that reference each other, and finds each again in all forms that Java gives it.
func (p avroProof) forms(t *testing.T, seed uint64) {
	const normalize = "?normalize=true"
	var references []any
	var texts []string
	for i, file := range schematest.AvroFiles(schematest.New(seed)) {
		subject := fmt.Sprintf("file%d-%d", seed, i)
		id := p.post(t, subject+"/versions", file.Text, references)
		texts = append(texts, p.fetch(t, id, ""))
		class := p.java(t, "write-out", texts...)
		if failure := p.ask(t, "print", class).Error; failure != "" {
			t.Skipf("Java cannot parse what it has written out: %s", failure)
		}
		resolved := p.fetch(t, id, "resolved")
		var ours, theirs any
		check(t, json.Unmarshal([]byte(p.java(t, "write-out", resolved)), &ours))
		check(t, json.Unmarshal([]byte(class), &theirs))
		if !reflect.DeepEqual(ours, theirs) {
			t.Fatalf("%s is resolved as\n%s\nbut by Java as\n%s", texts, resolved, class)
		}
		p.wantID(t, id, subject, "", class, nil)
		p.wantID(t, id, subject, "", resolved, nil)
		for operation, query := range map[string]string{"print": "", "normalize": normalize} {
			printed := p.java(t, operation, texts...)
			p.wantID(t, id, subject, query, printed, references)

			// This is what an imported _schemas holds, while the clients go on sending their own forms.
			imported := p.post(t, subject+operation+"/versions", printed, references)
			p.wantID(t, imported, subject+operation, query, file.Text, references)
			p.wantID(t, imported, subject+operation, query, class, nil)
		}
		references = append(references, map[string]any{"name": file.Name, "subject": subject, "version": 1})
	}
}
