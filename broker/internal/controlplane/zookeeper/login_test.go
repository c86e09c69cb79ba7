package zookeeper

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/login/jaas"
	"gregor/internal/testkit/certtest"
)

func TestClientSectionIsUsedOrRefused(t *testing.T) {
	const user = ` required username="kafka" password="secret"; };`
	for text, want := range map[string]string{
		"Client { " + jaas.DigestModule + user:                                "&{kafka secret}",
		"Client { " + jaas.PlainModule + user:                                 "&{kafka secret}",
		"KafkaServer { " + jaas.PlainModule + user:                            "<nil> <nil>",
		"Client { com.sun.security.auth.module.Krb5LoginModule" + user:        "Kerberos",
		"Client { " + jaas.DigestModule + ` required user_kafka="secret"; };`: "needs username",
	} {
		conf, _, err := config.NewServer(config.Layer{Values: map[string]string{
			"zookeeper.connect": "localhost:2181", "zookeeper.set.acl": "true",
			"gregor.jaas.config.file": certtest.File(t, text),
		}})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintln(loadLogin(conf)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
