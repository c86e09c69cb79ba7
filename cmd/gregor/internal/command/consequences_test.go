package command_test

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
)

// dangerousValues has, for each key that can change at run time, a dangerous value and the settings that precede it.
func dangerousValues() map[string][]string {
	return map[string][]string{
		"retention.ms": {"1000"}, "log.retention.ms": {"1000"},
		"retention.bytes": {"1000"}, "log.retention.bytes": {"1000"},
		"cleanup.policy": {"compact"}, "log.cleanup.policy": {"compact"},
		"delete.retention.ms": {"1"}, "log.cleaner.delete.retention.ms": {"1"},
		"flush.messages": {"9223372036854775807"}, "log.flush.interval.messages": {"2"},

		"min.compaction.lag.ms":             {"1", "min.compaction.lag.ms=2"},
		"log.cleaner.min.compaction.lag.ms": {"1", "log.cleaner.min.compaction.lag.ms=2"},
		"flush.ms":                          {"2000", "flush.ms=1000", "flush.messages=2"},
		"log.flush.interval.ms":             {"2000", "log.flush.interval.ms=1000", "log.flush.interval.messages=2"},
		"min.insync.replicas":               {"1", "min.insync.replicas=2"},
		"unclean.leader.election.enable":    {"true"},
		"remote.log.copy.disable":           {"true", "remote.storage.enable=true"},
		"gregor.retention.groups":           {"a", "gregor.retention.groups=a,b"},
		"gregor.retention.schedule":         {"@hourly", "gregor.retention.schedule=@daily"},
		"gregor.deliver.to":                 {"", "gregor.deliver.to=target"},
		"gregor.archive":                    {"false", "gregor.archive=true"},
		"gregor.backup.enable":              {"false"},
		"gregor.backup.retention.ms":        {"7"},
		"gregor.backup.scope":               {"tiered"},
		"gregor.disk.delete.percent":        {"80"},
		"gregor.disk.delete.keep.ms":        {"1", "gregor.disk.delete.percent=80"},
		"share.delivery.count.limit":        {"2"},
		"errors.deadletterqueue.topic.name": {"", "errors.deadletterqueue.topic.name=dlq.a"},

		"remote.storage.enable": {"false", "remote.storage.enable=true", "remote.log.delete.on.disable=true"},
	}
}

func TestCommandsAndConsoleAgreeOnDangerousSettings(t *testing.T) {
	b := embedtest.StartBroker(t, "gregor.http.listener=127.0.0.1:0", "gregor.remote.url=file://"+t.TempDir(),
		"gregor.archive.dir="+t.TempDir())
	b.CreateTopic("target", 1)
	command := b.Command(configs.Command)
	for _, scope := range []consequence.Scope{consequence.Topic, consequence.Group, consequence.Broker} {
		for _, key := range consequence.Keys(scope) {
			if scope == consequence.Broker && config.NeedsRestart(key, []string{key}) {
				continue
			}
			example, set, page := dangerousValues()[key], []string{"set"}, "/brokers/default"
			if example == nil {
				t.Errorf("%s needs an example in dangerousValues", key)
				continue
			}
			switch scope {
			case consequence.Topic:
				b.CreateTopic(key, 1)
				set, page = []string{"set", "--topic", key}, "/topics/"+key
			case consequence.Group:
				set, page = []string{"set", "--group", key}, "/groups/"+key
			}
			if len(example) > 1 {
				command.Output(slices.Concat(set, example[1:])...)
			}
			_, stderr, err := command.Run(slices.Concat(set, []string{key + "=" + example[0], "--dry-run"})...)
			_, warning, _ := strings.Cut(strings.TrimSpace(stderr), "warning: ")
			if err != nil || !strings.Contains(warning, key) {
				t.Errorf("config set %s: %v, with the warning %q", key, err, warning)
			}
			if scope == consequence.Topic && key != "gregor.retention.groups" { // a file only adds to that list
				file := b.Command(apply.Command)
				file.Stdin = fmt.Sprintf("topics: [{name: %s, config: {%[1]s: %q}}]", key, example[0])
				if _, stderr, err := file.Run("-f", "-", "--dry-run"); err != nil || !hasWarnings(stderr, warning) {
					t.Errorf("apply does not warn of %s with %q: %v, %q", key, warning, err, stderr)
				}
			}
			form := url.Values{"action": {"set"}, "name": {key}, "value": {example[0]}}
			shown := postForm(t, "http://"+b.HTTPAddr()+page+"/settings", form)
			if !hasWarnings(shown, warning) || !strings.Contains(shown, "Confirm the change") {
				t.Errorf("the console does not ask about %s with %q", key, warning)
			}
		}
	}
}

// hasWarnings reports whether text has each of the warnings of a command. A page begins them with a capital letter.
func hasWarnings(text, warnings string) bool {
	return !slices.ContainsFunc(strings.Split(warnings, "\ngregor: warning: "), func(warning string) bool {
		return !strings.Contains(strings.ToLower(text), strings.ToLower(warning))
	})
}

func postForm(t *testing.T, address string, form url.Values) string {
	resp, err := http.PostForm(address, form)
	clitest.Check(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	clitest.Check(t, err)
	return html.UnescapeString(string(body))
}

func TestUnsyncedTopicsAreReported(t *testing.T) {
	const setting, warning = "flush.messages=9223372036854775807", "before they are synced"
	b := embedtest.StartBroker(t, "gregor.http.listener=127.0.0.1:0")
	topics, check := b.Command(topic.Command), b.Command(health.Command)
	_, stderr, err := topics.Run("create", "a", "b", "-c", setting)
	if err != nil || !strings.Contains(stderr, warning) {
		t.Errorf("topic create: %v, %q", err, stderr)
	}
	shown := postForm(t, "http://"+b.HTTPAddr()+"/topics", url.Values{"name": {"c"}, "settings": {setting}})
	if !strings.Contains(shown, warning) {
		t.Errorf("the console does not ask: %s", shown)
	}
	link := embedtest.StartBroker(t).Command(mirror.Command)
	out, stderr, err := link.Run("create", "old", sourceFlag(t, "bootstrap.servers="+b.Addr()), "--topics", "a",
		"--include-settings", "flush.messages", "--timeout=1m")
	if err != nil || !strings.Contains(out+stderr, warning) {
		t.Errorf("mirror create: %v, %q", err, out+stderr)
	}
	check.Prints("note: a power cut can lose acknowledged records of 2 topics with flush.messages above 1: a, b;",
		"--strict")
	for _, name := range []string{"a", "b"} {
		topics.Output("alter", name, "-c", "flush.messages=1")
	}
	if output := check.Output(); strings.Contains(output, "note") {
		t.Errorf("after following the advice: %s", output)
	}
}
