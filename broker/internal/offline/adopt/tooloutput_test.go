package adopt

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func mustReadConfigs(t *testing.T, text string) Configs {
	t.Helper()
	c, err := ReadConfigs(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// toolOutput returns what a tool of the version in name printed about one Kafka 2.8.2. That broker had
// log.retention.hours=-1 and log.segment.bytes in its file, and log.retention.bytes as a dynamic default.
func toolOutput(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

const logLines = `Picked up JAVA_TOOL_OPTIONS: -Dfile.encoding=UTF-8
OpenJDK 64-Bit Server VM warning: Options -Xverify:none and -noverify were deprecated
[0.002s][warning][gc] -Xloggc is deprecated.
SLF4J(W): No SLF4J providers were found.
log4j:WARN No appenders could be found for logger (kafka.utils.Log4jControllerRegistration$).
2025-04-01T10:00:00.123456Z main ERROR Reconfiguration failed: No configuration found
[2025-04-01 10:00:00,123] INFO AdminClientConfig values:
	bootstrap.servers = [localhost:9092]
	client.id =
 (org.apache.kafka.clients.admin.AdminClientConfig)
[main] WARN org.apache.kafka.clients.NetworkClient - Connection to node -1 could not be established
`

func TestToolOutput(t *testing.T) {
	inherited := map[string]string{"segment.bytes": "1073741824", "retention.bytes": "5000000000"}
	all := map[string]string{"retention.ms": "-1"}
	maps.Copy(all, inherited)
	for name, plain := range map[string]map[string]string{
		"0.8.2.2-topics-zk": {}, "0.9.0.1-configs-zk": {}, "0.10.2.2-configs-zk": {}, "2.4.1-topics-zk": {},
		"2.8.2-configs-zk": {}, "2.8.2-configs": {}, "2.8.2-all": all, "2.8.2-overrides": inherited, "4.4.0-topics": inherited,
	} {
		ledger := map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "-1", "leader.replication.throttled.replicas": "0:1,1:1"}
		maps.Copy(ledger, plain)
		text := toolOutput(t, name)
		crlf := strings.ReplaceAll(text, "\n", "\r\n")
		utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
		if err != nil {
			t.Fatal(err)
		}
		for variant, text := range map[string]string{
			"as printed": text, "BOM": "\uFEFF" + crlf, "UTF-16": utf16, "log lines": logLines + text + logLines,
			"colors": strings.ReplaceAll(text, "Topic", "\x1b[01;31mTopic\x1b[m"),
			"spaces": strings.ReplaceAll(text, "\t", "   "), "no indent": strings.NewReplacer("\n\t", "\n", "\n  ", "\n").Replace(text),
		} {
			t.Run(name+"/"+variant, func(t *testing.T) {
				c := mustReadConfigs(t, text)
				if len(c.Topics) != 2 || !maps.Equal(c.Topics["ledger"], ledger) || !maps.Equal(c.Topics["plain"], plain) {
					t.Errorf("got %v, want ledger %v and plain %v", c.Topics, ledger, plain)
				}
				if strings.Contains(name, "topics") && c.Described["ledger"].Partitions != 2 {
					t.Errorf("described: %v", c.Described)
				}
			})
		}
	}
}

func TestSeveralKeysOnALine(t *testing.T) {
	want := map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "-1"}
	for _, line := range []string{
		"t cleanup.policy=compact,delete retention.ms=-1",
		"t\tcleanup.policy=compact,delete,retention.ms=-1,",
		"t cleanup.policy=[compact,delete], retention.ms=-1 # for audits",
		`t cleanup.policy = "compact,delete"; retention.ms = '-1'`,
		"Topic:t PartitionCount:1 ReplicationFactor:1 Configs:cleanup.policy=compact,delete,retention.ms=-1 MarkedForDeletion:true\n",
	} {
		if got := mustReadConfigs(t, line).Topics["t"]; !maps.Equal(got, want) {
			t.Errorf("%q: got %v", line, got)
		}
	}
}

func TestUnreadableConfigs(t *testing.T) {
	for text, want := range map[string]string{
		"":                                  "names no topic",
		logLines:                            "names no topic",
		"t\nretention.ms=-1\n":              "line 2",
		"t\nretention.ms = -1\n":            "line 2",
		"t retention.ms: -1\n":              "line 1",
		"Topic: t PartitionCount: 1\n":      "line 1",
		"Topic: t Partition: 0 Leader: 1\n": "no line with PartitionCount",
		"t\nError while executing topic command : Timed out\n":  "line 2: the tool failed",
		"Topic: t PartitionCount: 1 Configs: retention.ms=315":  "line 1: the file ends",
		"Configs for topic 't' are retention.ms=315":            "line 1: the file ends",
		"Dynamic configs for topic t are:\n  retention.ms=315":  "cut short",
		"Configs for default brokers are log.retention.ms=1y\n": "line 1",
	} {
		if _, err := ReadConfigs(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
