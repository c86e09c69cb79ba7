package deps

import (
	"context"
	"strings"
)

// PythonSerializers returns the interpreter of a virtual environment that has confluent-kafka with its serializers.
func PythonSerializers(ctx context.Context) (string, error) {
	return venv(ctx, "serializers", []string{strings.Replace(confluentPackage, "==", "[avro,json,protobuf]==", 1),
		"protobuf==7.37.1", "fastavro==1.16.0", "jsonschema==4.26.0"})
}

// NodeSerializers returns the folder with Confluent's serializers for NODE_PATH.
func NodeSerializers(ctx context.Context) (string, error) {
	return npm(ctx, "@confluentinc/schemaregistry@1.10.1")
}
