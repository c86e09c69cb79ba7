package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

func TestImportedAvroIsFoundAsJavaPrintsIt(t *testing.T) {
	const money = `{"type":"fixed","name":"Money","size":8}`
	order := func(typ string) string { return record("Order", `{"name":"total","type":`+typ+`}`) }
	reference := func(subject string) string {
		return `,"references":[{"name":"Money","subject":"` + subject + `","version":1}]`
	}
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	k := b.Dial()
	k.CreateTopic("_schemas", 1)
	setTopic(k, "_schemas", "cleanup.policy", "compact")
	for i, v := range []struct{ key, content string }{
		{`"subject":"money","version":1`, field(money)},
		{`"subject":"order","version":1`, order(`"Money"`) + reference("money")},
		{`"subject":"note","version":1`, field(`{"type":"string","doc":"old"}`)},
		{`"subject":"note","version":2`, field(`{"type":"string","doc":"new"}`)},
	} {
		value := fmt.Sprintf(`{%s,"id":%d,%s}`, v.key, i+1, v.content)
		stored := kafkatest.NewRecord(`{"keytype":"SCHEMA",`+v.key+`,"magic":1}`, value, kafkatest.NowMillis())
		wantCode(t, k.Produce("_schemas", 0, kafkatest.Batch(t, batch.Gzip, stored)).ErrorCode, nil)
	}
	b.Stop()

	play(clientOf(brokertest.Start(t, dir, on()...)), strings.NewReplacer(
		"$CLASS", order(money), "$SMALLER", order(strings.Replace(money, "8", "4", 1)),
		"$MONEY", field(money), "$MOVED", order(`"Money"`)+reference("copy"),
		"$STRING", field(`"string"`), "$OLD", field(`{"doc":"old","type":"string"}`),
	).Replace(`
		POST /subjects/order {$CLASS} -> 200 "id":2,
		POST /subjects/order/versions {$CLASS} -> 200 "id":2,
		POST /subjects/order {$SMALLER} -> 40403
		POST /subjects/order {$CLASS,"metadata":{"properties":{"a":"b"}}} -> 40403
		POST /subjects/note {$STRING} -> 200 "id":4,
		POST /subjects/note {$OLD} -> 200 "id":3,
		POST /subjects/copy/versions {$MONEY} -> 200 "id":1,
		POST /subjects/order/versions {$MOVED} -> 200 "id":5,
		POST /subjects/other/versions {$CLASS} -> 200 "id":6,`))
}

func TestAStoredSpellingThatJavaRefusesIsNotServed(t *testing.T) {
	stored, served := record("R", `{"name":"a","type":["null",{"type":"R"}]}`), record("R", `{"name":"a","type":["null","R"]}`)
	play(start(t), `
		PUT /mode {"mode":"IMPORT"} -> 200
		POST /subjects/s/versions {"id":7,`+stored+`} -> 200
		GET /schemas -> 200 `+stored+`
		GET /schemas/ids/7 -> 200 `+served+`
		GET /subjects/s/versions/1 -> 200 `+served+`
		POST /subjects/s {`+served+`} -> 200 "id":7
		POST /subjects/s {`+stored+`} -> 200 "id":7`)
}
