package integration_test

import (
	"fmt"
	"html"
	"regexp"
	"testing"

	"gregor/broker/internal/testkit/webtest"
)

// follow opens the link with a text.
func (f recordPages) follow(from *webtest.Response, text string) *webtest.Response {
	f.T.Helper()
	link := regexp.MustCompile(`href="([^"]*)"[^>]*>\s*` + text + `\s*</a>`).FindStringSubmatch(from.Body)
	if link == nil {
		f.T.Fatalf("no link %q in:\n%s", text, from.Body)
	}
	return f.Get(html.UnescapeString(link[1])).Want(200)
}

// shown returns the values v0, v1 and so on that a page lists.
func shown(p *webtest.Response) (values []string) {
	for _, match := range regexp.MustCompile(`(v\d+)</pre>`).FindAllStringSubmatch(p.Body, -1) {
		values = append(values, match[1])
	}
	return values
}

func TestPagingAndSearchingWithoutScripts(t *testing.T) {
	f := startRecordPages(t, 2)
	f.Get("/topics/t").Want(200, "No records")
	f.Get("/topics/absent").Want(404).Without("record_value")
	for i := range 5 {
		f.write(int32(i%2), at(int64(1+i), "k", fmt.Sprint("v", i)))
	}
	p := f.Get("/topics/t?limit=2").Want(200).Without(">Newer<")
	for _, step := range [][2]string{
		{"Older", "[v2 v1]"}, {"Older", "[v0]"}, {"Newer", "[v2 v1]"}, {"Newer", "[v4 v3]"},
	} {
		p = f.follow(p, step[0])
		f.want(shown(p), step[1])
	}
	f.want(shown(f.follow(f.Get("/topics/t?order=oldest&time=2&limit=2"), "Newer")), "[v3 v4]")

	p = f.Get("/topics/t?key=k&limit=4").Want(200)
	f.want(len(shown(p))+len(shown(f.follow(p, "Older matches"))), 5)
	f.want(shown(f.Get("/topics/t?key=k&latest=true")), "[v4]")
	f.Get("/topics/t?key=x").Want(200, "No record has this key.")
	f.Get("/topics/t?time=soon").Want(400, "must be a time", `value="soon"`)
}

func TestTheFormProducesAndRecordsStayText(t *testing.T) {
	f := startRecordPages(t, 1)
	const hostile = "</textarea><img src=x>\u202e"
	f.Form("/topics/t", "record_key", hostile, "record_value", "a\r\n"+hostile, "record_headers", fmt.Sprintf("%q: %s", hostile, hostile)).
		Follow().Want(200, "partition 0 at offset 0", `&lt;img src=x&gt;\u202e`).Without("<img src=x", "\u202e")
	f.want(*f.read("").Items[0].Value, "a\n"+hostile)
	f.Get("/topics/t?format=hex").Want(200, "61 0a 3c").Without("<img src=x")

	f.Form("/topics/t", "record_value", hostile, "record_headers", "x").Want(400, "has no value", "&lt;/textarea&gt;")
	f.Form("/topics/t", "record_value", "x", "record_encoding", "null").Want(400, "tombstone")
	f.Form("/topics/t", "record_key", "k", "record_encoding", "null").Follow().Want(200, "at offset 1")
	f.Form("/topics/t", "record_value", `{"n":12345678901234567890.10}`).Follow().
		Want(200, `json-number">12345678901234567890.10<`)
}
