package registry

import (
	"encoding/base64"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/maven"
	"gregor/compat/jars"
)

func TestConnectsAvroConverterAndTheCommandsReadEachOther(t *testing.T) {
	source := filepath.Join(harness.CompatDir(t), "java", "ConnectConverter.java")
	classPath, err := maven.AvroConverter().Compile(t.Context(), source)
	check(t, err)
	broker, url := start(t)
	broker.Create(t, 1, []string{"gregor.value.schema.validation=true"}, "bills")
	converter := func(records ...string) string {
		return run(t, "", jars.Java(t.Context(), classPath, "ConnectConverter", append([]string{url, "bills"}, records...)...).Args...)
	}
	gregor := func(input string, args ...string) string {
		return run(t, input, append([]string{harness.Binary(t)}, append(args, "-b", broker.Addr())...)...)
	}

	records := strings.Fields(converter())
	for _, record := range records {
		value, err := base64.StdEncoding.DecodeString(record)
		check(t, err)
		gregor(string(value), "produce", "bills", "--whole-file")
	}
	const decoded = `{"id":7,"sum":123.45,"paid":1000}` + "\n" + `{"id":7,"sum":123.45,"paid":1000,"note":null}` + "\n"
	if got := gregor("", "consume", "bills", "--decode", "--count", "2"); got != decoded {
		t.Errorf("gregor reads the converter's records as\n%s", got)
	}

	gregor(`{"id":8,"sum":-0.5,"paid":"2026-12-31 14:30"}`, "produce", "bills", "--schema", "bills-value")
	written := gregor("", "consume", "bills", "--from", "2", "--count", "1", "-f", "%s")
	const rows = "7 123.45 1970-01-01T00:00:01Z\n8 -0.50 2026-12-31T14:30:00Z\n"
	if got := converter(records[0], base64.StdEncoding.EncodeToString([]byte(written))); got != rows {
		t.Errorf("the converter reads\n%s", got)
	}
}
