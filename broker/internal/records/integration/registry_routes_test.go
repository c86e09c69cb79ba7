package integration_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRegistersAndFinds(t *testing.T) {
	play(start(t), `
		GET / -> 200 {}
		GET /subjects/ -> 200 []
		GET /associations/resources/-/t?resourceType=topic -> 200 []
		GET /login -> 404
		PUT /subjects -> 405 GET
		POST /subjects/s/versions {$A,"unknown":1,"id":null} -> 200 "version":1,"id":1,"guid"
		POST /subjects/s/versions {$SPACED} -> 200 "version":1,"id":1
		POST /subjects/a%2Fb/versions {$SPACED} -> 200 "subject":"a/b","version":1,"id":1
		POST /subjects/s/versions {$AB} -> 200 "version":2,"id":2
		POST /subjects/s {$SPACED} -> 200 "version":1 & $A
		POST /subjects/s {$B} -> 40403
		POST /subjects/none {$A} -> 40401
		GET /subjects -> 200 ["a/b","s"]
		GET /subjects?offset=1&limit=1 -> 200 ["s"]
		GET /subjects?subjectPrefix=a -> 200 ["a/b"]
		GET /subjects/s/versions -> 200 [1,2]
		GET /subjects/s/versions/latest -> 200 $AB
		GET /subjects/s/versions/-1/schema -> 200 {"type":"record"
		GET /subjects/s/versions/3 -> 40402
		GET /subjects/s/versions/0 -> 42202
		GET /schemas/ids/1?subject=other -> 200 $A
		GET /schemas/ids/1/subjects -> 200 ["a/b","s"]
		GET /schemas/ids/2/versions -> 200 [{"subject":"s","version":2}]
		GET /schemas/ids/3 -> 40403
		GET /schemas?latestOnly=True&subjectPrefix=s -> 200 [{"subject":"s","version":2
		POST /subjects/j/versions {"schemaType":"JSON","schema":"{}"} -> 200 99914b93-2bd3-7a50-b983-c5e7c90ae93b
		GET /schemas/guids/99914b93-2bd3-7a50-b983-c5e7c90ae93b -> 200 "schemaType":"JSON"
		GET /schemas/guids/99914b93-2bd3-7a50-b983-c5e7c90ae93b/ids -> 200 [{"context":".","id":3}]
		GET /schemas/guids/x -> 40403
		POST /subjects/s/versions {"schema":"{"} -> 42201
		POST /subjects/s/versions {"schemaType":"XML","schema":"{}"} -> 42201 XML
		POST /subjects/s/versions {} -> 42201
		POST /subjects/s/versions {"schema":{}} -> 400 /schema
		POST /subjects/../versions {$A} -> 42208
		POST /subjects/a%0Ab/versions {$A} -> 42208`)
}

func TestLevels(t *testing.T) {
	play(start(t), `
		GET /config -> 200 {"compatibilityLevel":"BACKWARD"}
		GET /config/s -> 40408
		GET /config/s?defaultToGlobal=true -> 200 BACKWARD
		POST /compatibility/subjects/s/versions/latest {$A} -> 200 true
		POST /subjects/s/versions {$A} -> 200
		POST /subjects/s/versions {$B} -> 409 version 1 & default
		POST /subjects/s/versions {"schemaType":"JSON","schema":"{}"} -> 409 type AVRO
		POST /subjects/s/versions {$AB} -> 200
		POST /compatibility/subjects/s/versions?verbose=true {$B} -> 200 {"is_compatible":true,"messages":[]}
		POST /compatibility/subjects/s/versions/1?verbose=true {$B} -> 200 false & version 1
		POST /compatibility/subjects/s/versions/5 {$B} -> 40402
		PUT /config {"compatibility":"backward_transitive"} -> 200 {"compatibility":"BACKWARD_TRANSITIVE"}
		POST /subjects/s/versions {$B} -> 409 version 1 (writer)
		PUT /config/s {"compatibility":"FORWARD"} -> 200
		POST /subjects/s/versions {$B} -> 409 version 2 (reader)
		PUT /config/s {"compatibility":"FULL"} -> 200
		POST /subjects/s/versions {$B} -> 409 version 2 (reader)
		PUT /config/s {"compatibility":"NONE"} -> 200
		POST /subjects/s/versions {$B} -> 200
		PUT /config/s {"normalize":true} -> 200
		GET /config/s -> 200 {"compatibilityLevel":"NONE","normalize":true}
		POST /subjects/s/versions {"schemaType":"JSON","schema":"{\"x\":1,\"y\":2}"} -> 200 "version":4
		POST /subjects/s/versions {"schemaType":"JSON","schema":"{\"y\":2,\"x\":1}"} -> 200 "version":4
		PUT /config/s {"normalize":false} -> 200
		POST /subjects/s {"schemaType":"JSON","schema":"{\"y\":2,\"x\":1}"} -> 200 "version":4
		POST /subjects/s/versions {"schemaType":"JSON","schema":"{\"y\":2,\"x\":1}"} -> 200 "version":4
		PUT /config/s {"compatibility":"SOME"} -> 42203
		PUT /config/s {"defaultRuleSet":{"domainRules":[{"name":"encrypt"}]}} -> 42205
		DELETE /config/s -> 200 NONE
		DELETE /config/s -> 40401
		DELETE /config -> 200 BACKWARD_TRANSITIVE`)
}

func TestDeletionAndReferences(t *testing.T) {
	play(start(t), `
		POST /subjects/u/versions {$USER,"references":[{"name":"R","subject":"s","version":1}]} -> 42201 register that first
		POST /subjects/s/versions {$A} -> 200
		POST /subjects/u/versions {$USER,"references":[{"name":"R","subject":"s","version":-1}]} -> 200 "subject":"s","version":1}]
		GET /subjects/s/versions/1/referencedby -> 200 [2]
		DELETE /subjects/s -> 42206
		DELETE /subjects/u?permanent=true -> 40405
		DELETE /subjects/u/versions/1?permanent=true -> 40407
		DELETE /subjects/u/versions/latest -> 200 1
		DELETE /subjects/u/versions/1 -> 40406
		DELETE /subjects/u -> 40404
		GET /subjects?deletedOnly=true -> 200 ["u"]
		GET /subjects/u/versions -> 40401
		GET /subjects/u/versions/1?deleted=true -> 200 "deleted":true
		GET /schemas/ids/2 -> 200 $USER
		DELETE /subjects/s -> 200 [1]
		POST /subjects/v/versions {$USER,"references":[{"name":"R","subject":"s","version":1}]} -> 42201
		DELETE /subjects/s?permanent=true -> 42206
		DELETE /subjects/u?permanent=true -> 200 [1]
		GET /schemas/ids/2 -> 40403
		POST /subjects/s/versions {$A} -> 200 "version":2,"id":1
		POST /subjects/s/versions {$AB} -> 200 "version":3,"id":3`)
}

func TestModesAndContexts(t *testing.T) {
	play(start(t), `
		GET /mode -> 200 READWRITE
		GET /mode/s -> 40409
		POST /subjects/s/versions {$A} -> 200
		POST /subjects/s/versions {$A,"id":5} -> 42207
		POST /subjects/s/versions {$AB,"id":5} -> 42205
		PUT /mode {"mode":"OFF"} -> 42204
		PUT /mode {"mode":"READONLY"} -> 200
		POST /subjects/s/versions {$A} -> 200
		POST /subjects/s/versions {$AB} -> 42205
		DELETE /subjects/s -> 42205
		PUT /config/s {"compatibility":"NONE"} -> 42205
		PUT /mode {"mode":"IMPORT"} -> 42205 force
		PUT /mode?force=true {"mode":"IMPORT"} -> 200
		POST /subjects/s/versions {$B} -> 42205 send an id
		POST /subjects/s/versions {$B,"id":1,"version":7} -> 42205 another schema
		POST /subjects/s/versions {$B,"id":50,"version":7} -> 200 "version":7,"id":50
		POST /subjects/s/versions {$B,"id":50,"version":7} -> 200 "version":7,"id":50
		DELETE /mode -> 200 IMPORT
		POST /subjects/t/versions {$AB} -> 200 "id":51
		POST /subjects/:.x:c/versions {$B} -> 200 "id":1
		POST /contexts/.x/subjects/u/versions {$USER,"references":[{"name":"R","subject":"c","version":1}]} -> 200 ":.x:u"
		GET /contexts -> 200 [".",".x"]
		GET /contexts/.x/subjects -> 200 [":.x:c",":.x:u"]
		GET /schemas/ids/1 -> 200 $A
		GET /schemas/ids/1?subject=c -> 200 $B
		GET /schemas/ids/1?subject=:.x: -> 200 $B
		GET /contexts/.x/schemas/ids/50 -> 40403
		PUT /contexts/.x/mode {"mode":"READONLY"} -> 200
		DELETE /subjects/:.x:u -> 42205
		DELETE /subjects/:.:t -> 200`)
}

func TestMetadataAndRulesAreKeptAndInherited(t *testing.T) {
	play(start(t), `
		POST /subjects/s/versions {$A,"metadata":{"properties":{"o":"me"}},"ruleSet":{"domainRules":[{"name":"r"}]}} -> 200
		POST /subjects/s/versions {$A,"metadata":{"tags":null,"properties":{"o":"me"}}} -> 200 "id":1
		POST /subjects/s {$A} -> 200 "id":1
		POST /subjects/s/versions {$A,"metadata":{"properties":{"o":"you"}}} -> 200 "id":2
		POST /subjects/s/versions {$AB} -> 200
		GET /schemas/ids/3 -> 200 "you" & domainRules
		POST /subjects/t/versions {$A} -> 200 "id":4
		POST /subjects/t/versions {$A,"metadata":[]} -> 42201
		POST /subjects/t/versions {$A,"metadata":{"sensitive":["o"]}} -> 42205`)
}

func TestProtobufAsTextAndAsDescriptor(t *testing.T) {
	c := start(t)
	body := func(text string) string { return `{"schemaType":"PROTOBUF",` + field(text) + `}` }
	c.Post("/subjects/p/versions", body(`syntax = "proto3"; message M { int32 a = 1; }`)).Want(200)
	descriptor := c.Get("/schemas/ids/1/schema?format=serialized").Want(200).Without("message").Body
	c.Post("/subjects/p/versions", body(descriptor)).Want(200, `"version":1,"id":1`)
	c.Post("/subjects/:.x:p/versions", body(descriptor)).Want(200, "message M")
}

func TestLimitsAndGuards(t *testing.T) {
	c := start(t, "gregor.registry.memory.bytes", "2097152")
	documented := func(size int) string {
		return "{" + field(`{"type":"int","doc":"`+strings.Repeat("x", size)+`"}`) + "}"
	}
	c.Post("/subjects/s/versions", documented(1<<20)).Want(422, "42209")
	c.With("Expect", "100-continue").Post("/subjects/s/versions", documented(3<<20)).Want(422, "42209")
	c.Post("/subjects/s/versions", "{"+field(strings.Repeat("[", 50000))+"}").Want(422)
	c.Post("/subjects/:.a:s/versions", "\uFEFF"+documented(900_000)+"\r\n").Want(200)
	c.Post("/subjects/:.b:s/versions", documented(900_000)).Want(200)
	c.Post("/subjects/:.c:s/versions", documented(900_000)).Want(422, "gregor.registry.memory.bytes")
	play(c, "DELETE /subjects/:.a:s -> 200\nDELETE /subjects/:.a:s?permanent=true -> 200")
	c.Post("/subjects/:.c:s/versions", documented(900_000)).Want(200)
	play(c.With("Host", "other.example"), "GET /subjects -> 421 gregor.http.allowed.hosts")
	play(c.With("Sec-Fetch-Site", "cross-site"), "POST /subjects/s/versions {$A} -> 403")
}

func TestServerMetadataAndParameters(t *testing.T) {
	c := start(t)
	play(c, `
		GET /v1/metadata/id -> 200 "kafka-cluster":"`+c.Broker.ClusterID()+`"
		GET /v1/metadata/version -> 200 "version":" & "commitId":"
		GET /v1/metadata/deployment -> 200 {"attributes":[]}
		POST /subjects/:.x:s/versions {$A} -> 200 "ts":
		POST /subjects/:.x:u/versions {$USER,"references":[{"name":"R","subject":"s","version":1}]} -> 200
		GET /schemas/ids/1?subject=s&fetchMaxId=true -> 200 "maxId":2 & "ts":
		GET /contexts?contextPrefix=.x -> 200 [".x"]
		GET /schemas/ids/2?subject=u&referenceFormat=qualified -> 200 "subject":":.x:s"
		GET /subjects/:.x:u/versions/1?referenceFormat=qualified -> 200 "subject":":.x:s"
		GET /subjects/:.x:u/versions/1 -> 200 "subject":"s"
		GET /subjects/:.x:u/versions/1/schema?format=resolved -> 200 "User" & "name":"a"
		PUT /mode/s {"mode":"READONLY"} -> 200
		PUT /mode/:.x:s {"mode":"READONLY"} -> 200
		DELETE /mode/:.x: -> 200
		DELETE /mode?recursive=true -> 200
		GET /mode/s -> 40409
		GET /mode/:.x:s -> 200
		DELETE /mode/:.x:?recursive=true -> 200
		GET /mode/:.x:s -> 40409`)
}

func TestASubjectIsFoundInAnotherContextIfItsIDLeadsBack(t *testing.T) {
	play(start(t), `
		POST /subjects/:.x:s/versions {$A} -> 200 "id":1
		POST /subjects/:.y:s/versions {$B} -> 200 "id":1
		POST /subjects/:.y:s/versions {"metadata":{"properties":{"o":"me"}}} -> 200 "id":2
		GET /subjects/s/versions/latest -> 200 ":.x:s"
		GET /subjects/s/versions/2 -> 200 ":.y:s"
		POST /subjects/s {$A} -> 200 ":.x:s"
		POST /subjects/s {$B,"metadata":{}} -> 40401
		GET /subjects/:.z:s/versions/1 -> 40401
		DELETE /subjects/s/versions/1 -> 40401
		POST /subjects/s/versions {$AB} -> 200 "subject":"s"
		POST /subjects/s {$A} -> 40403`)
}

func TestANewVersionDoesNotHideAnIDOfAnotherContext(t *testing.T) {
	play(start(t), `
		POST /subjects/:.x:s/versions {$A} -> 200 "id":1
		POST /subjects/:.x:s/versions {$AB} -> 200 "id":2
		POST /subjects/:.x:t/versions {$A} -> 200 "id":1
		DELETE /subjects/:.x:s/versions/2 -> 200
		POST /subjects/other/versions {$B} -> 200 "id":1
		POST /subjects/s/versions {$B} -> 200 "id":3
		POST /subjects/s/versions {$B} -> 200 "id":3
		POST /subjects/:.a:s/versions {$B} -> 200 "id":3
		POST /subjects/:.b:s/versions {$A} -> 200 "id":1
		GET /schemas/ids/1?subject=s -> 200 $A
		GET /schemas/ids/2?subject=s -> 200 $AB
		PUT /mode/t {"mode":"IMPORT"} -> 200
		POST /subjects/t/versions {$B,"id":1} -> 42205 :.x:t & IMPORT
		PUT /mode/:.x:t?force=true {"mode":"IMPORT"} -> 200
		POST /subjects/t/versions {$B,"id":1} -> 200`)
}

func TestStatedVersionsAndVersionsWithoutASchema(t *testing.T) {
	play(start(t), `
		POST /subjects/s/versions {"metadata":{}} -> 42201
		POST /subjects/s/versions {$A} -> 200
		POST /subjects/s {$A,"metadata":{"properties":{"confluent:version":"1"}}} -> 200 "id":1
		POST /subjects/s {$A,"metadata":{"properties":{"confluent:version":"2"}}} -> 40403
		POST /subjects/s/versions {$A,"metadata":{"properties":{"confluent:version":"2"}}} -> 200 "version":2,"id":2
		POST /subjects/s/versions {$AB} -> 200 "confluent:version":"3"
		POST /subjects/s/versions {$A,"version":-1} -> 200 "id":4 & "confluent:version":"4"
		POST /subjects/s/versions {$A,"version":-1} -> 200 "id":4
		POST /subjects/s/versions {"metadata":{"properties":{"o":"me","confluent:version":"0"}}} -> 200 $A & :"5"
		POST /subjects/s/versions {"metadata":{"properties":{"o":"me","confluent:version":"0"}}} -> 200 "id":5
		POST /subjects/s {$A,"metadata":{"properties":{"o":"me"}}} -> 200 "id":5
		POST /subjects/s/versions {"ruleSet":{"domainRules":[{"name":"r"}]}} -> 200 "id":6 & "me" & $A
		POST /subjects/s/versions {"ruleSet":{"domainRules":[{"name":"r"}]}} -> 200 "id":6
		POST /subjects/t/versions {$A,"version":2} -> 42201
		POST /subjects/t/versions {$A,"version":1} -> 200 "id":7 & "confluent:version":"1"
		POST /subjects/t/versions {$A,"version":1} -> 200 "id":7
		POST /subjects/j/versions {"schemaType":"JSON","schema":"{}"} -> 200
		POST /subjects/j/versions {"metadata":{"properties":{"o":"me"}}} -> 200 "version":2 & "JSON"`)
}

func TestAnImportOverAVersionKeepsTheMeaningOfEveryID(t *testing.T) {
	const user = `$USER,"references":[{"name":"R","subject":"s","version":1}]`
	play(start(t), `
		POST /subjects/other/versions {$AB} -> 200 "id":1
		POST /subjects/:.x:s/versions {$A} -> 200 "id":1
		PUT /mode/:.x:?force=true {"mode":"IMPORT"} -> 200
		POST /subjects/:.x:s/versions {$B,"id":1,"version":1} -> 42205 another schema
		POST /subjects/:.x:s/versions {$B,"id":5,"version":1} -> 200
		GET /subjects/:.x:s/versions/1 -> 200 $B
		GET /schemas/ids/1?subject=s -> 200 $A
		GET /subjects/:.x:s/versions -> 200 [1]
		POST /subjects/:.x:t/versions {$B,"id":1} -> 42205 another schema
		DELETE /subjects/:.x:s -> 200
		POST /subjects/:.x:s/versions {$AB,"id":6,"version":1} -> 200
		POST /subjects/:.x:s/versions {$B,"id":5,"version":2} -> 200
		GET /schemas/ids/1?subject=s -> 200 $A & "version":4 & "deleted":true
		POST /subjects/:.x:s/versions {`+user+`,"id":7,"version":1} -> 42206
		POST /subjects/:.x:u/versions {`+user+`,"id":7} -> 200
		DELETE /subjects/:.x:u -> 200
		POST /subjects/:.x:s/versions {$A,"id":1,"version":1} -> 42206 permanently
		DELETE /subjects/:.x:u?permanent=true -> 200
		POST /subjects/:.x:s/versions {$A,"id":1,"version":1} -> 200`)
}

func TestManyReferences(t *testing.T) {
	c := start(t)
	var fields, references []string
	for i := range 112 {
		name := fmt.Sprint("R", i)
		c.Post("/subjects/"+name+"/versions", "{"+record(name, "")+"}").Want(200)
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%[1]q}`, name))
		references = append(references, fmt.Sprintf(`{"name":%q,"subject":%[1]q,"version":1}`, name))
	}
	body := fmt.Sprintf(`{%s,"references":[%s]}`, record("All", strings.Join(fields, ",")), strings.Join(references, ","))
	c.Post("/subjects/all/versions?format=resolved", body).Want(200)
}
