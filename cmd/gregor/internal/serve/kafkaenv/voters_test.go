package kafkaenv

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config"
)

func TestOnlyCombinedVotersBecomeACluster(t *testing.T) {
	for change, want := range map[string]string{
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT": "a:2,b:2,c:2",
		"listener.security.protocol.map=CONTROLLER:SSL":       "",
		"listener.security.protocol.map=CONTROLLER : SSL":     "",
		"controller.listener.names=SASL_SSL":                  "",
		"process.roles=broker":                                "",
		"process.roles=controller":                            "",
		"node.id=4":                                           "",
		"controller.quorum.voters=1@a:2,2@b:2":                "",
		"gregor.allow.unsupported.settings=true":              "",
		"gregor.cluster=a,b,c":                                "",
		"zookeeper.connect=z":                                 "",
	} {
		settings := map[string]string{
			"node.id": "1", "process.roles": "broker,controller", "listeners": "PLAINTEXT://:1,CONTROLLER://:2",
			"controller.quorum.voters": "1@a:2, 2@b:2, 3@c:2",
		}
		key, value, _ := strings.Cut(change, "=")
		settings[key] = value
		if defaults, err := Defaults(nil, settings); err != nil || defaults.Values["gregor.cluster"] != want {
			t.Errorf("%s: got %v, %v", change, defaults.Values, err)
		}
	}
}

func TestVotersAreNotCalledIneffective(t *testing.T) {
	settings := map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "listeners": "PLAINTEXT://:1,CONTROLLER://:2",
		"controller.quorum.voters": "1@a:2,2@b:2,3@c:2",
	}
	defaults, err := Defaults(nil, settings)
	if err != nil {
		t.Fatal(err)
	}
	_, notes, err := config.NewServer(config.Layer{Values: settings}, defaults)
	if err != nil || strings.Contains(fmt.Sprint(notes), "no effect") {
		t.Errorf("got %v, %v", notes, err)
	}
}
