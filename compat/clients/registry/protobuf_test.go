package registry

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/maven"
	"gregor/compat/jars"
	"gregor/internal/schema/schematest"
	"gregor/internal/testkit/seedtest"
)

// protobufProof talks to a registry and to one run of ProtobufForms.java.
type protobufProof struct {
	*testing.T
	url       string
	questions io.Writer
	answers   *bufio.Reader
}

func startProtobufProof(t *testing.T) protobufProof {
	classPath, err := maven.Protobuf().Compile(t.Context(), filepath.Join(harness.CompatDir(t), "java", "ProtobufForms.java"))
	check(t, err)
	cmd := jars.Java(t.Context(), classPath, "ProtobufForms")
	questions, err := cmd.StdinPipe()
	check(t, err)
	answers, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	_, url := start(t)
	return protobufProof{t, url, questions, bufio.NewReader(answers)}
}

func (p protobufProof) java(operation, schema string) string {
	p.Helper()
	fmt.Fprintln(p.questions, operation, base64.StdEncoding.EncodeToString([]byte(schema)))
	line, err := p.answers.ReadString('\n')
	check(p.T, err)
	status, encoded, _ := strings.Cut(line, " ")
	answer, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || status != "ok" {
		p.Fatalf("%s %s: %s in\n%s", operation, status, answer, schema)
	}
	return string(answer)
}

func (p protobufProof) post(path, schema string) int {
	p.Helper()
	var response struct{ ID int }
	call(p.T, p.url+"/subjects/"+path, map[string]string{"schemaType": "PROTOBUF", "schema": schema}, &response)
	return response.ID
}

func (p protobufProof) fetch(id int, format string) string {
	var response struct{ Schema string }
	call(p.T, fmt.Sprintf("%s/schemas/ids/%d?format=%s", p.url, id, format), nil, &response)
	return response.Schema
}

func (p protobufProof) wantID(id int, path, schema string) {
	p.Helper()
	if got := p.post(path, schema); got != id {
		p.Fatalf("%s: id %d is\n%s\nbut this has id %d:\n%s", path, id, p.fetch(id, ""), got, p.fetch(got, ""))
	}
}

// write registers a schema. Every reader must find the writer's indexes in what is served, and get its id again.
func (p protobufProof) write(subject, query, schema, indexes string) int {
	p.Helper()
	id := p.post(subject+"/versions"+query, schema)
	text, descriptor := p.fetch(id, ""), p.fetch(id, "serialized")
	for _, got := range []string{p.java("text-indexes", text), p.java("descriptor-indexes", descriptor)} {
		if got != indexes {
			p.Fatalf("%s: the writer has\n%sbut a reader has\n%sin\n%s", subject, indexes, got, text)
		}
	}
	p.wantID(id, subject+"/versions", p.java("print", text))
	p.wantID(id, subject+"/versions", descriptor)
	p.wantID(id, subject, p.java("normalize", text))
	return id
}

func TestProtobufMeansTheSameToJava(t *testing.T) {
	count := uint64(12)
	if long.Enabled() {
		count = 500
	}
	p := startProtobufProof(t)
	for seed := range seedtest.Range(t, count) {
		subject := func(writer string) string { return fmt.Sprint(writer, seed) }
		file := schematest.ProtoFile(schematest.New(seed))
		withoutEntries := p.java("text-indexes", file)
		id := p.write(subject("file"), "", file, withoutEntries)

		python, class := p.java("entries-first", p.fetch(id, "serialized")), p.java("spell-out", file)
		withEntries := p.java("descriptor-indexes", python)
		id = p.write(subject("python"), "", python, withEntries)
		p.wantID(id, subject("python")+"/versions", class)
		p.write(subject("file"), "", class, withEntries)
		p.write(subject("normalizing"), "?normalize=true", class, withoutEntries)

		// This is what an imported _schemas holds, while the clients go on sending their own forms.
		id = p.post(subject("imported")+"/versions", p.java("normalize", file))
		p.wantID(id, subject("imported")+"/versions?normalize=true", file)
		p.wantID(id, subject("imported")+"/versions?normalize=true", class)
	}
}
