package command_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/internal/testkit/waittest"
)

// Jane's key with the first two schemas of a registry.
const avroJane, jsonJane = "\x00\x00\x00\x00\x01\x08jane", "\x00\x00\x00\x00\x02\"jane\""

func startProfiles(t *testing.T, subject string) *embedtest.Broker {
	b := embedtest.StartBroker(t, withRegistry, "log.cleaner.backoff.ms=50")
	b.Command(topic.Command).Output(words("create t -p 3 -c cleanup.policy=compact")...)
	register(b, subject, `"string"`, "--type=avro")
	register(b, "names", `{"type":"string"}`, "--type=json")
	return b
}

func putKey(b *embedtest.Broker, partition int32, key, value string) {
	r := &kgo.Record{Topic: "t", Partition: partition, Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	b.Produce(r)
}

func consumedValues(b *embedtest.Broker) []string {
	return slices.Sorted(strings.FieldsSeq(b.Command(consume.Command).Output("t", "--to", "end")))
}

func TestEraseReachesEveryPartitionAndEncoding(t *testing.T) {
	t.Parallel()
	b := startProfiles(t, "other-key")
	putKey(b, 0, "jane", "secret1")
	putKey(b, 0, avroJane, "secret2")
	putKey(b, 1, avroJane, "secret3")
	putKey(b, 2, jsonJane, "secret4")
	putKey(b, 2, "\x8d\xa9\xde", "kept1") // jane as base64
	putKey(b, 2, "janet", "kept2")
	c := b.Command(find.EraseCommand)
	c.Previews("t", "-k", "jane")
	c.Prints("may stay for ever, until max.compaction.lag.ms", "t", "-k", "jane", "--dry-run")
	c.Fails("without a tombstone", "t", "-k", "jane", "--check")
	c.Prints("Wrote 4 tombstones", "t", "-k", "jane")
	c.Prints("Nothing to write", "t", "-k", "jane")
	c.Fails("not yet removed 4 values", "t", "-k", "jane", "--check")

	b.Command(topic.Command).Output(words("alter t -c max.compaction.lag.ms=1 --yes")...)
	waittest.Until(t, func() error {
		_, _, err := c.Run("t", "-k", "jane", "--check")
		return err
	})
	c.Prints("The values are gone.\nThe key itself will be gone by", "t", "-k", "jane", "--check")
	if got := fmt.Sprint(consumedValues(b)); got != "[kept1 kept2]" {
		t.Errorf("a consumer gets %s", got)
	}
	c.Prints("No record has this key", "t", "-k", "john", "--check")
	if _, _, err := c.Run("t", "-k", "john"); !errors.Is(err, find.ErrNone) {
		t.Errorf("for a key that is not there: %v", err)
	}
}

func TestEraseNamesItsDeadline(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.Command(topic.Command).Output(words("create t -c cleanup.policy=compact -c max.compaction.lag.ms=1h")...)
	headers := []kgo.RecordHeader{{Key: "__key_schema_id", Value: []byte("id")}, {Key: "mail", Value: []byte("secret")}}
	b.Produce(&kgo.Record{Topic: "t", Key: []byte("jane"), Value: []byte("v"), Headers: headers})
	began := time.Now()
	out := b.Command(find.EraseCommand).Output("t", "-k", "jane")
	for subject, wait := range map[string]time.Duration{"values": 70 * time.Minute, "itself": 26*time.Hour + 10*time.Minute} {
		_, rest, _ := strings.Cut(out, subject+" will be gone by ")
		text, _, _ := strings.Cut(rest, ".\n")
		by, err := time.Parse(time.RFC3339, text)
		if err != nil || by.Before(began.Add(wait)) || by.After(time.Now().Add(wait+time.Second)) {
			t.Errorf("the %s should take %v: %v\n%s", subject, wait, err, out)
		}
	}
	b.Command(consume.Command).Prints(`"value":null,"headers":[{"key":"__key_schema_id","value":"id"}]}`,
		words("t --from 1 --to end --format json")...)
}

func TestEraseWritesNothingThatItCannotStandFor(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 2)
	putKey(b, 1, "jane", "secret")
	c := b.Command(find.EraseCommand)
	c.Fails("name the key", "t")
	c.Fails("gregor topic trim t -p 1 --before 1", "t", "-k", "jane")
	c.Fails("is not compacted", "t", "-k", "jane", "--check")

	_, err := b.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
		{Name: "cleanup.policy", Value: new("compact")}, {Name: "gregor.read.enabled", Value: new("0")},
	}, "t")
	clitest.Check(t, err)
	c.Fails("could not be searched", "t", "-k", "jane", "--timeout=2s")
	c.Fails("could not be searched", "t", "-k", "jane", "--timeout=2s", "--check")
}

func TestEraseDoesNotCountOnAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.Command(topic.Command).Output(words("create t -c cleanup.policy=compact")...)
	putKey(b, 0, "jane", "secret")
	client := b.Client(kgo.TransactionalID("open"))
	clitest.Check(t, client.BeginTransaction())
	clitest.Check(t, client.ProduceSync(t.Context(),
		&kgo.Record{Topic: "t", Key: []byte("jane")}, &kgo.Record{Topic: "t", Key: []byte("john"), Value: []byte("v")}).FirstErr())
	for _, key := range []string{"jane", "john"} {
		b.Command(find.EraseCommand).Prints("Wrote 1 tombstone.", "t", "-k", key)
	}
}

func TestFindShowsTheValueThatATombstoneHasMissed(t *testing.T) {
	t.Parallel()
	for _, subject := range []string{"t-key", "other-key"} {
		for _, tombstone := range []string{"jane", jsonJane} {
			if subject != "t-key" && tombstone != "jane" {
				continue // find decodes no string unless the topic has a subject
			}
			b := startProfiles(t, subject)
			putKey(b, 0, avroJane, "secret")
			putKey(b, 0, tombstone, "")
			for args, want := range map[string]string{"t -k jane": "\nsecret\n", "t -k jane --latest": "secret\n"} {
				stdout, stderr, err := b.Command(find.Command).Run(words(args)...)
				if err != nil || stdout != want || !strings.Contains(stderr, "gregor topic erase t --key jane") {
					t.Errorf("%s with %s and %q: %q, %v\n%s", args, subject, tombstone, stdout, err, stderr)
				}
			}
		}
	}
}

func TestProduceRefusesATextTombstoneAmongKeysWithASchema(t *testing.T) {
	t.Parallel()
	b := startProfiles(t, "t-key")
	putKey(b, 0, avroJane, "secret")
	c := b.Command(produce.Command)
	c.Stdin = "jane:\n"
	c.Fails("gregor topic erase t --key jane", words("t -K: -Z --timeout=1m")...)
	c.Output(words("t -K: -Z --partitioner java")...)
}
