package command_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/quota"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/command/txn"
	"gregor/cmd/gregor/internal/command/user"
	"gregor/cmd/gregor/internal/term/terminal"
)

// changeCase is one change, as a command and as an HTTP request. In all texts, @ stands for a new name. The topic of
// that name has six records in partition 0, one for each hour of 2001-01-01 from midnight UTC, and none in partition 1.
// The group of that name has committed offset 2.
type changeCase struct {
	prepare          func(f *changeFixture, name string)
	command, request string // the request is a method, a path and a body
	fails            bool
	says             string // a part of both outputs, in upper or lower case
	state            string // the log start and the committed offset afterwards, if they change
}

func changeCases() []changeCase {
	const trim, reset = "POST /topics/@/trim ", "POST /groups/@/reset "
	const abort, deny = "POST /transactions/@/abort", `{"permission":"DENY","principal":"User:*","operation":"ALTER",`
	running := func(line string) func(*changeFixture, string) {
		return func(f *changeFixture, name string) { f.gregor.Output(words(strings.ReplaceAll(line, "@", name))...) }
	}
	return []changeCase{
		{command: "topic trim @ --before 4 -p 0", request: trim + `{"before":4,"partitions":"0"}`, state: "4 2"},
		{command: "topic trim @ --before end", request: trim + `{"before":"end"}`, state: "6 2"},
		{command: "topic trim @ --before start", request: trim + `{"before":"start"}`},
		{command: "topic trim @ --before 1h", request: trim + `{"before":"1h"}`, state: "6 2"},
		{
			command: "topic trim @ --before 2001-01-01T10:00+09:00", request: trim + `{"before":"2001-01-01T10:00+09:00"}`,
			state: "1 2",
		},
		{command: "topic trim @ --before 4", request: trim + `{"before":4}`, fails: true, says: "@-1 ends at offset 0"},
		{command: "topic trim @ --before 2999-01-01", request: trim + `{"before":"2999-01-01"}`, fails: true, says: "future"},
		{
			command: "topic trim @ --before end -p 0-2", request: trim + `{"before":"end","partitions":"0-2"}`,
			fails: true, says: "no partition 2",
		},
		{
			prepare: running("group reset @-workers --share -t @ --to start"),
			command: "topic trim __share_group_state --before end --dry-run",
			request: `POST /topics/__share_group_state/trim?dry_run {"before":"end"}`, fails: true, says: "is internal",
		},
		{
			prepare: running("topic alter @ -c cleanup.policy=compact"),
			command: "topic trim @ --before end", request: trim + `{"before":"end"}`, fails: true, says: "includes delete",
		},
		{
			prepare: running("topic alter @ -c gregor.retention.groups=idle"),
			command: "topic trim @ --before end", request: trim + `{"before":"end"}`, says: "not finished", state: "6 2",
		},

		{command: "group reset @ --to start", request: reset + `{"to":"earliest"}`, state: "0 0"},
		{command: "group reset @ --to end --dry-run", request: reset + `{"to":"latest","dry_run":true}`},
		{command: "group reset @ --to 2001-01-01T03:30Z", request: reset + `{"time":"2001-01-01T03:30Z"}`, state: "0 4"},
		{command: "group reset @ --to 5", request: reset + `{"offset":5}`, says: "5 is outside @-1", state: "0 5"},
		{command: "group reset @ --shift 9", request: reset + `{"shift":9}`, says: "11 is outside @-0", state: "0 6"},
		{
			command: "group reset @ --shift 1 -t @:1", request: reset + `{"shift":1,"topics":["@:1"]}`,
			fails: true, says: "no committed offsets",
		},
		{
			command: "group reset @ --to end --share", request: reset + `{"to":"latest","share":true}`,
			fails: true, says: "not a share group",
		},

		{prepare: (*changeFixture).beginTransaction, command: "txn abort @", request: abort},
		{
			prepare: func(f *changeFixture, name string) {
				f.beginTransaction(name)
				f.gregor.Output("txn", "abort", name)
			},
			command: "txn abort @", request: abort, fails: true, says: "has no open transaction",
		},

		{command: "replicas 1 @ --throttle 1MB", request: `POST /moves {"topics":["@"],"replicas":[1],"throttle":"1MB"}`},
		{
			command: "replicas 1 @ --throttle 50", request: `POST /moves {"topics":["@"],"replicas":[1],"throttle":"50"}`,
			fails: true, says: "at least 1KB",
		},
		{command: "cluster cancel", request: "DELETE /moves"},

		{
			command: "acl add --deny --user * --operation alter --cluster --dry-run",
			request: "POST /acls?dry_run " + deny + `"resource_type":"CLUSTER"}`, says: "this locks you out",
		},
		{command: "user add * --generate", request: `POST /users {"name":"*","password":"p"}`, fails: true, says: "meaning"},
		{
			command: "quota set --default user request_percentage=5 --dry-run", says: "can lock you out",
			request: `PATCH /quotas?dry_run {"user":"<default>","values":{"request_percentage":5}}`,
		},
	}
}

func TestChangesThroughBothTransports(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	for i, c := range changeCases() {
		for transport, line := range map[string]string{"command": c.command, "request": c.request} {
			name := fmt.Sprint(transport, i)
			f.create(name)
			if c.prepare != nil {
				c.prepare(f, name)
			}
			run := f.command
			if transport == "request" {
				run = f.request
			}
			output, failed := run(strings.ReplaceAll(line, "@", name))
			says := strings.ToLower(strings.ReplaceAll(c.says, "@", name))
			if failed != c.fails || !strings.Contains(strings.ToLower(output), says) {
				t.Errorf("%s: want failure %t and %q, got:\n%s", line, c.fails, says, output)
			}
			if got, want := f.state(name), cmp.Or(c.state, "0 2"); got != want {
				t.Errorf("%s: the state is %q, want %q", line, got, want)
			}
		}
	}
}

func TestPreviewsShowTheTimeThatTheyUnderstood(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	f.create("t")
	local := time.Date(2001, 1, 1, 3, 0, 0, 0, time.Local).Format("Time: 2006-01-02 15:04:05 -07:00")
	for _, line := range []string{"topic trim t --before", "group reset t --to"} {
		if output, _ := f.command(line + " 2001-01-01T03:00 --dry-run"); !strings.Contains(output, local) {
			t.Errorf("%s: %q is missing from:\n%s", line, local, output)
		}
	}
	for _, line := range []string{`POST /topics/t/trim?dry_run {"before"`, `POST /groups/t/reset?dry_run {"time"`} {
		if output, _ := f.request(line + `:"2001-01-01T03:00"}`); !strings.Contains(output, `"time":"2001-01-01T03:00:00Z"`) {
			t.Errorf("%s: the time is missing from:\n%s", line, output)
		}
	}
}

// slowUser agrees to a question after something else has happened.
type slowUser func()

func (meanwhile slowUser) Read(p []byte) (int, error) {
	meanwhile()
	return copy(p, "y\n"), io.EOF
}

func TestCommandsRefuseAnOutdatedPreview(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	f.create("t")
	after := func(meanwhile func()) clitest.Command {
		return f.Command(func(s terminal.Streams) *cobra.Command {
			s.In, s.InIsTerminal = slowUser(sync.OnceFunc(meanwhile)), true
			return f.gregor.Build(s)
		})
	}
	after(func() { f.command("group reset t --shift 1") }).Fails("from 2 to 3", words("group reset t --to end")...)
	after(func() {}).Prints("Reset 2 offsets", words("group reset t --to end")...)
	after(func() {}).Prints("Deleted 1 record", words("topic trim t --before 1 -p 0")...)
	after(func() {
		f.gregor.Output("topic", "delete", "t")
		f.create("t")
	}).Fails("was created again", words("topic trim t --before end")...)
}

func TestACLsOfOneCommandAreJudgedTogether(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	for _, step := range []struct {
		line     string
		locksOut bool
	}{
		{"acl add --user bob --user ANONYMOUS --operation all,alter --cluster", false},
		{"acl delete --user ANONYMOUS --operation all --dry-run", false},
		{"acl delete --user ANONYMOUS --dry-run", true},
	} {
		if output, failed := f.command(step.line); failed || strings.Contains(output, "locks you out") != step.locksOut {
			t.Errorf("%s:\n%s", step.line, output)
		}
	}
}

func TestCommandsNameTheirFlagsAndAcceptOddUsers(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	f.create("t")
	f.gregor.Fails("with --before end", words("topic trim t --before 99")...)
	f.gregor.Fails("omit --share", words("group reset t --share --to end")...)
	if output, failed := f.command("user add .."); failed || !strings.Contains(output, "warning: the name") {
		t.Error(output)
	}
}

// Scripts may run on a terminal, and acl add has no --yes.
func TestAddingACLsWarnsWithoutAsking(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	stdout, stderr, err := f.Command(func(s terminal.Streams) *cobra.Command {
		s.InIsTerminal = true
		return acl.Command(s)
	}).Run(words("add --user bob --operation all --cluster")...)
	if err != nil || !strings.Contains(stderr, "locks you out") {
		t.Error(stdout, stderr, err)
	}
}

func TestRoutesWarnOfLikelyMistakesThatCommandsRefuse(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	const set = `PATCH /brokers/default/settings {"settings":`
	for _, c := range []struct{ command, request, says string }{
		{"config set log.retension.ms=1", set + `{"log.retension.ms":1}}`, "did you mean log.retention.ms?"},
		{"config set retention.ms=1", set + `{"retention.ms":1}}`, "is a setting of topics"},
		{
			"quota set -u User:a request_percentage=5",
			`PATCH /quotas {"user":"User:a","values":{"request_percentage":5}}`, "is a principal",
		},
	} {
		f.gregor.Fails(c.says, words(c.command)...)
		if output, failed := f.request(c.request); failed || !strings.Contains(output, c.says) {
			t.Errorf("%s: want success and %q, got:\n%s", c.request, c.says, output)
		}
	}
}

// ListTransactions leaves out the transactional ids that the user may not describe.
func TestHiddenTransactionIsNotHanging(t *testing.T) {
	t.Parallel()
	f := startChangeFixture(t)
	f.create("t")
	f.beginTransaction("t")
	f.gregor.Output(words("acl add --user bob --operation all --transactional-id t")...)
	f.gregor.Prints("[]\n", words("txn list --format json")...)
	f.gregor.Prints("[]\n", words("txn list --hanging --format json")...)
	f.gregor.Fails("no hanging transaction", words("txn abort -t t -p 0 --start-offset 6")...)
	if output, _ := f.request("POST /topics/t/partitions/0/abort"); !strings.Contains(output, "no hanging transaction") {
		t.Error(output)
	}
}

type changeFixture struct {
	*embedtest.Broker
	t      *testing.T
	gregor clitest.Command
}

func startChangeFixture(t *testing.T) *changeFixture {
	b := embedtest.StartBroker(t, "node.id=1", "gregor.http.listener=127.0.0.1:0", "log.retention.ms=-1",
		"share.coordinator.state.topic.num.partitions=1", authorizer, "allow.everyone.if.no.acl.found=true",
		"gregor.http.behind.tls.proxy=true")
	gregor := b.Command(func(s terminal.Streams) *cobra.Command {
		root := &cobra.Command{Use: "gregor"}
		root.AddCommand(topic.Command(s), group.Command(s), txn.Command(s), cluster.Command(s), cluster.ReplicasCommand(s),
			acl.Command(s), configs.Command(s), quota.Command(s), user.Command(s, onlineOnly{}))
		return root
	})
	gregor.Stdin = "secret\n"
	gregor.Output("user", "add", "alice")
	return &changeFixture{b, t, gregor}
}

type onlineOnly struct{ user.Offline }

func (onlineOnly) AddFlags(*cobra.Command) {}
func (onlineOnly) Given() bool             { return false }

func (f *changeFixture) create(name string) {
	f.CreateTopic(name, 2)
	var records []*kgo.Record
	for hour := range 6 {
		records = append(records, &kgo.Record{Topic: name, Timestamp: time.Date(2001, 1, 1, hour, 0, 0, 0, time.UTC)})
	}
	f.Produce(records...)
	f.gregor.Output("group", "reset", name, "--to", "2", "-t", name+":0")
}

func (f *changeFixture) beginTransaction(name string) {
	producer := f.Client(kgo.TransactionalID(name))
	clitest.Check(f.t, producer.BeginTransaction())
	clitest.Check(f.t, producer.ProduceSync(f.t.Context(), &kgo.Record{Topic: name}).FirstErr())
}

// state also names an open transaction and a throttle, which no case may leave.
func (f *changeFixture) state(name string) string {
	starts, err := f.Admin.ListStartOffsets(f.t.Context(), name)
	clitest.Check(f.t, err)
	commits, err := f.Admin.FetchOffsets(f.t.Context(), name)
	clitest.Check(f.t, err)
	state := fmt.Sprint(starts[name][0].Offset, commits[name][0].At)
	if strings.Contains(f.gregor.Output("txn", "list"), "Ongoing") {
		state += " in a transaction"
	}
	if strings.Contains(f.gregor.Output("topic", "describe", name), "throttled") {
		state += " throttled"
	}
	return state
}

func (f *changeFixture) command(line string) (output string, failed bool) {
	stdout, stderr, err := f.gregor.Run(words(line)...)
	return fmt.Sprint(stdout, stderr, err), err != nil
}

func (f *changeFixture) request(line string) (output string, failed bool) {
	method, rest, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(rest, " ")
	req, err := http.NewRequestWithContext(f.t.Context(), method, "http://"+f.HTTPAddr()+"/api/v1"+path,
		strings.NewReader(body))
	clitest.Check(f.t, err)
	req.SetBasicAuth("alice", "secret")
	resp, err := http.DefaultClient.Do(req)
	clitest.Check(f.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	clitest.Check(f.t, err)
	return string(text), resp.StatusCode >= http.StatusBadRequest
}
