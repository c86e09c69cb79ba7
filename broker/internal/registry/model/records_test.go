package model

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// parseLog reads one record a line: the key, and unless it is a tombstone " => " and the value.
func parseLog(text string) (log []Record) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), " =>")
		if log = append(log, Record{Key: []byte(key)}); ok {
			log[len(log)-1].Value = []byte(strings.TrimSpace(value))
		}
	}
	return log
}

// journal is a log with the state that it gives. A record without a key is a gap.
type journal struct {
	*State
	log []Record
}

func load(log []Record) *journal {
	j := &journal{State: NewState()}
	j.write(log)
	return j
}

func (j *journal) write(records []Record) {
	for _, r := range records {
		if r.Key != nil {
			_ = j.Apply(int64(len(j.log)), 0, r)
		}
		j.log = append(j.log, r)
	}
}

func (j *journal) commit(_ any, records []Record, err error) bool {
	j.write(records)
	return err == nil
}

func (j *journal) all() []string { return j.Subjects(All, func(string) bool { return true }) }

func (j *journal) String() string {
	var b strings.Builder
	for _, subject := range j.all() {
		for _, v := range j.Versions(subject, All) {
			fmt.Fprintf(&b, "%s/%d=%d:%s%s ", subject, v.Number, v.Schema.ID, v.Schema.Text, map[bool]string{true: "(deleted)"}[v.Deleted])
		}
	}
	return fmt.Sprintf("%s%s %s", &b, j.configs, j.modes)
}

// foreignLogs follow the formats of other registries.
func foreignLogs() []struct{ name, log, want string } {
	return []struct{ name, log, want string }{{"Confluent", `
		{"keytype":"NOOP","magic":0}
		{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"subject":"a","version":1,"id":1,"schema":"x","deleted":false,"ts":5}
		{"keytype":"SCHEMA","subject":"a","version":2,"magic":1} => {"subject":"a","version":2,"id":2,"schema":"y","deleted":false}
		{"keytype":"DELETE_SUBJECT","subject":"a","magic":0} => {"subject":"a","version":2}
		{"keytype":"CLEAR_SUBJECT","subject":null,"magic":0} => {"subject":null}
		{"keytype":"MODE","subject":"c","magic":0} => {"subject":"c","mode":"READONLY_OVERRIDE"}
		{"keytype":"SCHEMA","subject":"b","version":7,"magic":1} => {"subject":"b","version":7,"id":2,"schema":"z","deleted":false}
		{"keytype":"CONTEXT","tenant":"default","context":".x","magic":0} => {"tenant":"default","context":".x"}
		{"keytype":"SCHEMA","subject":":.x:a","version":1,"magic":1} => {"subject":":.x:a","version":1,"id":2,"schema":"w","deleted":true}
		{"keytype":"ASSOC","tenant":"default","magic":0} => {}`,
		":.x:a/1=2:w(deleted) b/7=2:z map[] map[c:READONLY], skipped 0, next 3",
	}, {"Karapace", `
		{"subject":"a","version":1,"magic":1,"keytype":"SCHEMA"} => {"deleted":false,"id":4,"schema":"x","subject":"a","version":1,"references":null}
		{"keytype": "SCHEMA", "magic": 1, "subject": "a", "version": 1} => {"deleted":true,"id":4,"schema":"x","subject":"a","version":1}
		{"keytype":"SCHEMA","subject":"b","version":1,"magic":1} => {"subject":"b","version":1,"id":3,"schema":"y"}
		{"keytype":"SCHEMA","subject":"b","version":1,"magic":1} =>
		{"keytype":"CONFIG","subject":"a","magic":0} => {"compatibilityLevel":"NONE"}
		{"keytype":"CONFIG","subject":"a","magic":0} =>
		{"subject":null,"magic":0,"keytype":"CONFIG"} => {"compatibilityLevel":"FULL"}`,
		`a/1=4:x(deleted) map[:map[compatibilityLevel:"FULL"]] map[], skipped 0, next 5`,
	}, {"Redpanda", `
		{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":1} => {"subject":"a","version":1,"id":1,"schema":"x","deleted":false}
		{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":2} => {"subject":"a","version":1,"id":1,"schema":"lost","deleted":false}
		{"keytype":"SCHEMA","subject":"b","version":1,"magic":1,"seq":2,"node":2} => {"subject":"b","version":1,"id":2,"schema":"y","deleted":true}
		{"keytype":"SCHEMA","subject":"b","version":1,"magic":1,"seq":2,"node":2}
		{"keytype":"CONFIG","subject":"a","magic":0,"seq":4,"node":0} => {"subject":"a","compatibilityLevel":"NONE"}`,
		`a/1=1:x map[a:map[compatibilityLevel:"NONE"]] map[], skipped 1, next 3`,
	}, {"damaged", `
		not JSON => {}
		{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"id":1,"schema":"x"}
		{"keytype":"SCHEMA","subject":"b","version":3,"magic":1} => {"id":1,"schema":"other"}
		{"keytype":"SCHEMA","subject":"b","version":4,"magic":1} => {"id":9,"schema":5}
		{"keytype":"CONFIG","magic":0} => {"compatibilityLevel":"SIDEWAYS"}`,
		"a/1=1:x map[] map[], skipped 4, next 10",
	}}
}

func TestLoadsWhatOtherRegistriesWrite(t *testing.T) {
	for _, c := range foreignLogs() {
		j := load(parseLog(c.log))
		next, _ := j.NextID(DefaultContext, 0)
		if got := fmt.Sprintf("%v, skipped %d, next %d", j, j.Stats().Skipped, next); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

// These bytes are what releases have stored, and what other registries compact against.
func TestWritesConfluentsFormat(t *testing.T) {
	j := load(nil)
	j.commit(j.PlanVersion(VersionKey{Subject: "a<é"}, 1, Content{Type: "AVRO", Text: `"int"`}))
	j.commit(j.PlanVersion(VersionKey{Subject: ":.x:b"}, 1, Content{Type: "JSON", Text: "{}", References: []Reference{{"n", "c", 2}}}))
	j.write(j.PlanConfig("", Config{LevelField: json.RawMessage(`"FULL"`)}))
	j.commit(j.PlanDeleteSubject("a<é", false))
	j.commit(j.PlanDeleteSubject("a<é", true))
	records, _ := j.PlanMode("m", Import, false)
	j.write(records)
	want := parseLog(`
		{"keytype":"SCHEMA","subject":"a<é","version":1,"magic":1} => {"subject":"a<é","version":1,"id":1,"schema":"\"int\"","deleted":false}
		{"keytype":"CONTEXT","tenant":"default","context":".x","magic":0} => {"context":".x","tenant":"default"}
		{"keytype":"SCHEMA","subject":":.x:b","version":1,"magic":1} => {"subject":":.x:b","version":1,"id":1,"schemaType":"JSON","references":[{"name":"n","subject":"c","version":2}],"schema":"{}","deleted":false}
		{"keytype":"CONFIG","subject":null,"magic":0} => {"compatibilityLevel":"FULL"}
		{"keytype":"DELETE_SUBJECT","subject":"a<é","magic":0} => {"subject":"a<é","version":1}
		{"keytype":"NOOP","subject":"__gregor_retired_id","magic":0} => {"id":1}
		{"keytype":"SCHEMA","subject":"a<é","version":1,"magic":1}
		{"keytype":"MODE","subject":"m","magic":0} => {"mode":"IMPORT"}`)
	if fmt.Sprintf("%s", j.log) != fmt.Sprintf("%s", want) {
		t.Errorf("wrote\n%s\nwant\n%s", j.log, want)
	}
}

func TestGUIDs(t *testing.T) {
	j := load(parseLog(`
		{"keytype":"SCHEMA","subject":"a","version":1} => {"id":1,"schema":"x","references":[{"name":"n","subject":"s","version":2}],"metadata":{"properties":{"b":"2","a":"1"}}}
		{"keytype":"SCHEMA","subject":"a","version":2} => {"id":2,"schema":"y","md5":"AAECAwQFBgcICQoLDA0ODw=="}
		{"keytype":"SCHEMA","subject":"a","version":3} => {"id":3,"schema":"z"}`))
	j.commit(j.PlanDeleteVersion(VersionKey{"a", 2}, false))
	j.commit(j.PlanVersion(VersionKey{Subject: "b"}, 4, Content{Type: "JSON", Text: "z"}))
	j = load(compact(j.log, len(j.log), true))
	if got := j.ByID(".", 1).GUID; got != md5.Sum([]byte("xns\x00\x00\x00\x02\x01a1b2")) {
		t.Errorf("the digest is %s", got)
	}
	if got := j.ByID(".", 2).GUID.String(); got != "00010203-0405-0607-0809-0a0b0c0d0e0f" {
		t.Errorf("the stored GUID has become %s", got)
	}
	if j.ByID(".", 3).GUID == j.ByID(".", 4).GUID {
		t.Error("one text has the same GUID as Avro and as JSON Schema")
	}
}

func TestGUIDsThatWereGivenOutStillResolve(t *testing.T) {
	const contract = `"metadata":{"properties":{"a":"1"}},"ruleSet":{"domainRules":[{"name":"r"}]}`
	stored := md5.Sum([]byte("ya1r"))
	j := load(parseLog(`
		{"keytype":"SCHEMA","subject":"a","version":1} => {"id":1,"schema":"x",` + contract + `}
		{"keytype":"SCHEMA","subject":"a","version":2} => {"id":2,"schema":"y",` + contract + `,"md5":"` + base64.StdEncoding.EncodeToString(stored[:]) + `"}
		{"keytype":"SCHEMA","subject":"a","version":3} => {"id":3,"schema":"z","metadata":{}}
		{"keytype":"SCHEMA","subject":"a","version":4} => {"id":4,"schema":"z"}`))
	for digested, id := range map[string]int32{
		"x\x01a1\x01r": 1, "xa1r": 1, "y\x01a1\x01r": 2, "ya1r": 2, "z\x01": 3, "z": 4,
	} {
		if got := j.ByGUID(md5.Sum([]byte(digested))); len(got) != 1 || got[0].ID != id {
			t.Errorf("the digest of %q names %v, want id %d", digested, got, id)
		}
	}
}

// Whatever was loaded can be deleted, and then nothing is left in any index.
func FuzzApply(f *testing.F) {
	for _, c := range foreignLogs() {
		f.Add(c.log)
	}
	f.Add(`{"keytype":"SCHEMA","subject":":.:a","version":1} => {"id":1,"schema":"x","ruleSet":[1],"references":[{"subject":"a","version":1}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		j := load(parseLog(text))
		skipped := j.Stats().Skipped
		for _, subject := range j.all() {
			for _, v := range j.Versions(subject, All) {
				if next, err := j.NextID(v.Schema.Context, 0); j.Resolve(v.Schema.ID, subject) != v.Schema || err == nil && next <= v.Schema.ID {
					t.Fatalf("id %d is not that of %v", v.Schema.ID, v.VersionKey)
				}
				j.write([]Record{v.record(true)})
				j.write(j.tombstones(v.key()))
			}
		}
		if len(j.subjects)+len(j.byID)+len(j.byGUID)+len(j.byAlias)+len(j.byWords)+len(j.referrers) > 0 || j.Stats().Skipped > skipped {
			t.Fatalf("left %v, with %+v", j, j.Stats())
		}
	})
}
