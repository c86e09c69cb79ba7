package command_test

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/topic"
)

func startCompacted(t *testing.T, settings ...string) *embedtest.Broker {
	b := embedtest.StartBroker(t, settings...)
	b.Command(topic.Command).Output(words("create t -c cleanup.policy=compact")...)
	return b
}

func produceWithKeySchema(b *embedtest.Broker, subject, lines string) {
	c := b.Command(produce.Command)
	c.Stdin = lines
	c.Output("t", "-K|", "--key-schema", subject)
}

func runWithWarning(t *testing.T, c clitest.Command, want string, args ...string) (stdout string) {
	t.Helper()
	stdout, stderr, err := c.Run(args...)
	if err != nil || !strings.Contains(stderr, want) {
		t.Errorf("%q: want the warning %q, got %v\n%s", args, want, err, stderr)
	}
	return stdout
}

func TestEraseClaimsNothingAboutKeysThatItCannotDecode(t *testing.T) {
	t.Parallel()
	foreign := startProfiles(t, "t-key")
	for _, settings := range [][]string{nil, {withRegistry}} {
		b := startCompacted(t, settings...)
		putKey(b, 0, avroJane, "secret")
		c := b.Command(find.EraseCommand)
		const doubt = "--key-hex to be sure: the one that begins with 0000000001086a616e65 names a schema"
		for _, args := range []string{"t -k jane", "t -k jane --check", "t -k jane --check --format=json"} {
			stdout, _, err := c.Run(words(args)...)
			if err == nil || errors.Is(err, find.ErrNone) || !strings.Contains(err.Error(), doubt) ||
				strings.Contains(stdout, "No record") || strings.Contains(stdout, "true") {
				t.Errorf("%s with %q: %v\n%s", args, settings, err, stdout)
			}
		}
		putKey(b, 0, "jane", "")
		runWithWarning(t, b.Command(find.Command), doubt, words("t -k jane --latest")...)
		c.Fails(doubt, words("t -k jane --check")...)
		c.Prints("No record has this key", words("t --key-hex 6a6f686e --check")...)

		c.Flags = append(c.Flags, "--registry", "http://"+foreign.RegistryAddr())
		c.Prints("No record has this key", words("t -k john --check")...)
		c.Fails("without a tombstone", words("t -k jane --check")...)
		c.Prints("Wrote 1 tombstone.", words("t -k jane")...)
		b.Command(find.Command).Prints(`"value":null`, words("t --key-hex 0000000001086a616e65 --latest --format=json")...)
	}
}

func TestEraseAmongNumbersThatLookLikeSchemaIDs(t *testing.T) {
	t.Parallel()
	b := startProfiles(t, "t-key")
	putKey(b, 0, avroJane, "secret")
	var records []*kgo.Record
	for n := range uint64(100) {
		records = append(records, &kgo.Record{Topic: "t", Key: binary.BigEndian.AppendUint64(nil, (n+9)<<24), Value: []byte("v")})
	}
	b.Produce(records...)
	if stdout, _, err := b.Command(find.EraseCommand).Run(words("t -k jane --check")...); err == nil {
		t.Errorf("the check has passed: %s", stdout)
	}
}

func TestEraseSaysThatKeysAreNotText(t *testing.T) {
	t.Parallel()
	b := startCompacted(t)
	putKey(b, 0, "\x00\x00\x00\x00\x00\x00\x00\x2a", "secret")
	runWithWarning(t, b.Command(find.EraseCommand), "not text, such as the one that begins with 000000000000002a",
		words("t -k 42 --check")...)
}

func TestEraseTakesOnlyTheKeyThatIsNamed(t *testing.T) {
	t.Parallel()
	b := startCompacted(t, withRegistry)
	register(b, "names", `"string"`, "--type=avro")
	produceWithKeySchema(b, "names", `"a\\tb"|1`+"\n"+`"a\tb"|2`+"\n"+`"\"jo\""|3`+"\n"+`"jo"|4`+"\n")
	putKey(b, 0, "\x8d\xa9\xde", "5") // jane as base64
	c, finder := b.Command(find.EraseCommand), b.Command(find.Command)
	c.Fails("--key-hex 8da9de", "t", "-k", "jane")
	c.Fails(`--key-hex 0000000001046a6f for string "jo", or --key-hex 000000000108226a6f22`, "t", "-k", `"jo"`)
	if out := runWithWarning(t, c, "--key-hex 000000000106610962", "t", "-k", `a\tb`); !strings.Contains(out, "Wrote 1 tombstone.") {
		t.Error(out)
	}
	finder.Prints("2", words("t --key-hex 000000000106610962 --latest")...)

	for _, name := range []string{"Customer", "Order"} {
		register(b, name, `{"type":"record","name":"`+name+`","fields":[{"name":"t","type":"string"},{"name":"id","type":"long"}]}`,
			"--type=avro")
	}
	const key = `{"id": 9007199254740993, "t": "a"}`
	produceWithKeySchema(b, "Customer", key+"|6\n")
	c.Fails("without a tombstone", "t", "-k", key, "--check")
	c.Prints("No record has this key", "t", "-k", strings.Replace(key, "993", "992", 1), "--check")
	produceWithKeySchema(b, "Order", key+"|7\n")
	c.Fails(`for Customer {"t":"a","id":9007199254740993}, or --key-hex`, "t", "-k", key)
}

func TestKeysOfAUserWithFewRights(t *testing.T) {
	t.Parallel()
	b := startCompacted(t, withRegistry, "gregor.http.behind.tls.proxy=true", authorizer, "allow.everyone.if.no.acl.found=true")
	register(b, "t-key", `"string"`, "--type=avro")
	register(b, "hidden", `{"type":"string"}`, "--type=json")
	putKey(b, 0, jsonJane, "other")
	putKey(b, 0, "raw", "v")
	rights := b.Command(acl.Command)
	rights.Output(words("add --user ANONYMOUS --operation read --operation write --topic t")...)
	rights.Output(words("add --user somebody --operation all --topic hidden")...)
	if out := runWithWarning(t, b.Command(find.Command), "could not be compared", words("t -k raw")...); out != "v\n" {
		t.Errorf("got %q", out)
	}
	b.Command(find.EraseCommand).Fails("nothing was written, because it takes DESCRIBE_CONFIGS", words("t --key-hex 726177")...)
}
