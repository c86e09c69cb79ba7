package integration_test

import (
	"fmt"
	"html"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/keyhash"
	"gregor/internal/schema/recordjson"
	"gregor/internal/schema/schemaclient"
	"gregor/log/batch"
)

func (f recordPages) writeRaw(partition int32, key, value []byte, headers ...batch.RecordHeader) {
	var b batch.Builder
	b.Reset(batch.Options{})
	b.Append(1, key, value, headers...)
	built, err := b.Finish(nil)
	brokertest.Must(f.T, err)
	f.want(f.kafka.Produce("t", partition, built).ErrorCode, 0)
}

// copied returns the text of the first part of a page that a pattern captures.
func copied(p *webtest.Response, pattern string) string {
	markup := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(p.Body)[1]
	return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(markup, ""))
}

func TestWhatIsShownOfARecordFindsIt(t *testing.T) {
	f := startRecordPages(t, 1)
	contents := []string{
		"\x00\x01\xfe\xff", "\x07", strings.Repeat("\x80|a ", 70), "C:\\new\tdir\n\x1b[0m\u202e", strings.Repeat("long", 400),
		`{"city":"Z\u00fcrich \"old\"","n":[1,{"a":null}]}`, "{\r\n\t\"a\" : \"x, y\"\r\n}",
	}
	for _, c := range contents {
		f.writeRaw(0, []byte(c), []byte(c), batch.RecordHeader{Key: "h", Value: []byte(c[:min(len(c), 100)])})
	}
	for offset := range contents {
		p := f.Get(fmt.Sprint("/topics/t?limit=1&offset=", offset)).Want(200)
		for _, place := range [][2]string{
			{"key", `"mono key">(.*?)</td>`}, {"key", `<span class="mono">(.*?)</span>`},
			{"text", `<summary class="mono">(.*?)</summary>`}, {"text", `<pre[^>]*>\n(.*?)\n?</pre>`},
			// A header is folded, a number beside its bytes, or plain text.
			{"header", `</dt>\s*<dd(?: class="folded">.*?<pre[^>]*>\n| class="number">.*?"muted">|><bdi>)` +
				`(.*?)\n?</(?:pre|span|bdi)>`},
		} {
			pasted := strings.ReplaceAll(copied(p, place[1]), "\n", `\n`) // as records.js does
			if place[0] == "header" {
				pasted = "h=" + pasted
			}
			found := f.Get("/topics/t?" + place[0] + "=" + url.QueryEscape(pasted)).Want(200).Body
			if !strings.Contains(found, fmt.Sprint("again=0-", offset)) || strings.Count(found, "again=") != 1 {
				t.Errorf("%s=%s does not find just offset %d", place[0], pasted, offset)
			}
		}
	}
	f.Get("/topics/t?limit=1&offset=5").Want(200, "Zürich").Without("u00fc")
	f.write(0, at(1, "07", "v1"))
	f.Get("/topics/t?key=07").Want(200, "v1</pre>").Without("again=0-1")
}

func TestAPositionReadsForward(t *testing.T) {
	f := startRecordPages(t, 1)
	for i := range 5 {
		f.write(0, at(int64(1+i), "k", fmt.Sprint("v", i)))
	}
	for _, from := range []string{"time=2", "offset=1"} {
		p := f.Get("/topics/t?limit=2&order=&" + from)
		f.want(shown(p), "[v1 v2]")
		f.want(shown(f.follow(p, "Newer")), "[v3 v4]")
		f.want(shown(f.Get("/topics/t?limit=2&order=newest&"+from)), "[v2 v1]")
	}
}

// sendAgain opens the form with the first record of a partition, and submits it with edits.
func (f recordPages) sendAgain(partition int, edits ...string) {
	f.T.Helper()
	body := f.follow(f.Get(fmt.Sprint("/topics/t?limit=1&offset=0&partition=", partition)), "Send again").Body
	form := regexp.MustCompile(`(?s)id="produce".*?</form>`).FindString(body)
	values := map[string]string{"record_encoding": "text", "record_key_encoding": "text"}
	for _, pattern := range []string{
		`name="(\w+)" value="([^"]*)"`, `name="(\w+)"[^>]*>\n?([^<]*)</textarea>`,
		`name="(\w+)">\s*(?:<option.*\s*)*?<option value="(\w+)" selected`,
	} {
		for _, field := range regexp.MustCompile(pattern).FindAllStringSubmatch(form, -1) {
			values[field[1]] = html.UnescapeString(field[2])
		}
	}
	for i := 0; i < len(edits); i += 2 {
		values[edits[i]] = edits[i+1]
	}
	var fields []string
	for name, value := range values {
		fields = append(fields, name, value)
	}
	f.Form("/topics/t", fields...).Want(303)
}

func TestARecordIsSentAgainByteForByte(t *testing.T) {
	f := startRecordPages(t, 3)
	f.kafka.CreateTopic("u", 1)
	headers := []batch.RecordHeader{{Key: "a:b", Value: []byte{0, 255}}, {Key: "n"}, {Key: "n", Value: []byte(" ")}}
	f.writeRaw(0, []byte{0, 1}, []byte("\na\r\nb\r"), headers...)
	f.writeRaw(1, []byte{0, 1}, nil)
	f.writeRaw(2, []byte{}, []byte{255})
	for partition := range 3 {
		f.sendAgain(partition)
		got := f.read("partition=%d", partition).Items
		if len(got) != 2 || !reflect.DeepEqual(got[0].pair, got[1].pair) || !reflect.DeepEqual(got[0].Headers, got[1].Headers) {
			t.Errorf("partition %d: %s", partition, f.Get(topicPath+"/records").Body)
		}
	}
	f.sendAgain(0, "record_topic", "u", "record_value", "edited")
	f.Get("/api/v1/topics/u/records").Want(200, `"key":"AAE="`, `"value":"edited"`, `"value":"AP8="`)
	f.Get("/topics/t?again=0-9").Want(404, "no record at offset 9")
}

func TestAnEditKeepsTheBytesAroundIt(t *testing.T) {
	f := startRecordPages(t, 1)
	f.writeRaw(0, []byte("k"), []byte("a\r\nb\nc\r\n"),
		batch.RecordHeader{Key: "attempt", Value: []byte{0, 0, 0, 3}}, batch.RecordHeader{Key: "error", Value: []byte("x\r\n\tat 3")})
	headers := copied(f.Get("/topics/t?again=0-0"), `name="record_headers"[^>]*>(.*?)</textarea>`)
	f.sendAgain(0, "record_value", "A\r\nb\r\nc\r\n", "record_headers", strings.ReplaceAll(headers, "3", "4")+"\r\nurl=http://x")
	f.Get(topicPath+"/records?offset=1&partition=0").Want(200, `"value":"A\r\nb\nc\r\n"`, `"value":"AAAABA=="`,
		`"value":"x\r\n\tat 4"`, `"key":"url","key_encoding":"text","value":"http://x"`)
}

func TestAnEditedRecordKeepsItsSchemaAndMessage(t *testing.T) {
	f := startWithRegistry(t)
	text := `syntax = "proto3"; message A { int32 n = 1; } message B { int32 n = 2; }`
	_, _, err := f.registry().Register(t.Context(), "t-value", schemaclient.Schema{Text: text, Type: "PROTOBUF"})
	brokertest.Must(t, err)
	f.Post(topicPath+"?schema=t-value&message=B", `{"n":1}`).Want(200)
	f.sendAgain(0, "record_value", `{"n":7}`)
	f.want(f.Get(topicPath+"/0/records/1/value").Body, "\x00\x00\x00\x00\x01\x02\x02\x10\x07")

	err = f.registry().Delete(t.Context(), sr.SubjectVersion{Subject: "t-value", Version: 1}, false)
	brokertest.Must(t, err)
	f.sendAgain(0, "record_value", `{"n":8}`)
	f.want(f.Get(topicPath+"/0/records/2/value").Body, "\x00\x00\x00\x00\x01\x02\x02\x10\x08")
	f.Form("/topics/t", "record_value", `{"n":9}`, "schema", "t-value:1").Want(404)
}

func TestMatchesAreDownloadedAsProduceReadsThem(t *testing.T) {
	f := startRecordPages(t, 1)
	f.writeRaw(0, []byte("k"), []byte{255}, batch.RecordHeader{Key: "h"})
	f.writeRaw(0, []byte("other"), nil)
	f.writeRaw(0, []byte("k"), []byte(strings.Repeat("x", 20_000)))
	f.writeRaw(0, []byte("k"), nil)
	var got []string
	for line := range strings.Lines(f.follow(f.Get("/topics/t?key=k&text=&limit=2"), "Download as JSON lines").Body) {
		r, err := new(recordjson.Parser).Line([]byte(line))
		brokertest.Must(t, err)
		got = append(got, fmt.Sprintf("%s/%.1x/%d/%t/%d", r.Key, r.Value, len(r.Value), r.Value == nil, len(r.Headers)))
	}
	f.want(got, "[k/ff/1/false/1 k/78/20000/false/0 k//0/true/0]")
}

func TestProducingFollowsAnotherHash(t *testing.T) {
	f := startRecordPages(t, 6)
	for n := range 20 {
		key := fmt.Append(nil, "user-", n)
		f.writeRaw(keyhash.Sarama.Partition(key, 6), key, key)
	}
	for n := range 5 {
		key := fmt.Sprint("new-", n)
		partition := keyhash.Sarama.Partition([]byte(key), 6)
		f.Post(topicPath+"?timeout_ms=25000&key="+key, "v").Want(200, fmt.Sprint(`"partition":`, partition)).Without("warning")
		f.Form("/topics/t", "record_key", key, "record_value", "v").Follow().
			Want(200, fmt.Sprint("written to partition ", partition)).Without("Warning")
	}
	const path = topicPath + "?timeout_ms=25000&key=user-1"
	f.Post(path+"&partitioner=java", "v").
		Want(200, fmt.Sprint(`"partition":`, keyhash.Java.Partition([]byte("user-1"), 6)), "send them with partitioner=sarama")
	f.Post(path+"&partitioner=crc", "v").Want(400, "librdkafka")
}

func TestTheFormAsksBeforeItSplitsAKey(t *testing.T) {
	f := startRecordPages(t, 6)
	for n := range 30 {
		f.writeRaw(0, fmt.Append(nil, "user-", n), []byte("v"))
	}
	f.Form("/topics/t", "record_key", "new", "record_value", "v").Want(409, "was not written", "choose a partition")
	f.Get("/topics/t?key=new").Want(200, "No record has this key")
	f.Form("/topics/t", "record_key", "new", "record_value", "v", "record_partition", "0").Want(303)
	f.Post(topicPath+"?timeout_ms=25000&key=other", "v").Want(200, "name the key's partition")
}

func TestLatestOnlySaysWhatATombstoneCanMiss(t *testing.T) {
	f := startRecordPages(t, 1)
	const path, note = "/topics/t?key=k&latest=true", "only in its own partition and encoding"
	f.writeRaw(0, []byte("k"), []byte("v"))
	f.Get(path).Want(200).Without(note)
	f.writeRaw(0, []byte("k"), nil)
	f.Get(path).Want(200, note)
}

func TestProducingKeepsJavasHashIfTheOldestKeysHaveIt(t *testing.T) {
	f := startRecordPages(t, 3)
	for n := range 180 {
		key, hash := fmt.Append(nil, "user-", n), keyhash.Librdkafka
		if n < 30 {
			hash = keyhash.Java
		}
		f.writeRaw(hash.Partition(key, 3), key, key)
	}
	for n := range 10 {
		key := fmt.Sprint("new-", n)
		f.Post(topicPath+"?timeout_ms=25000&key="+key, "v").
			Want(200, fmt.Sprint(`"partition":`, keyhash.Java.Partition([]byte(key), 3)), "warning")
	}
}
