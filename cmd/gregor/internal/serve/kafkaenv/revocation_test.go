package kafkaenv

import "testing"

func TestJavaRevocationOptionIsNotIgnored(t *testing.T) {
	environ := []string{"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true"}
	settings := map[string]string{"ssl.client.auth": "none"}
	if err := CheckRevocation(environ, settings); err != nil {
		t.Errorf("without client certificates: %v", err)
	}
	settings["listener.name.ssl.ssl.client.auth"] = "required"
	if CheckRevocation(environ, settings) == nil || CheckRevocation(nil, settings) != nil {
		t.Error("want an error with the option, and none without it")
	}
	settings["gregor.ssl.crl.location"] = "ca.crl"
	if err := CheckRevocation(environ, settings); err != nil {
		t.Errorf("with lists: %v", err)
	}
}
