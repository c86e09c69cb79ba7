package command_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/term/terminal"
)

// withQueue is withLetters with share group s at the start of topic t.
func withQueue(t *testing.T) *embedtest.Broker {
	b := withLetters(t)
	responses, err := b.Admin.AlterShareGroupOffsets(t.Context(), "s", kadm.OffsetsList{{Topic: "t"}}.Offsets())
	clitest.Check(t, errors.Join(err, responses.Error()))
	return b
}

func TestConsumeShareAcknowledgesWhatWasPrinted(t *testing.T) {
	b := withQueue(t)
	expect(t, b, "t --share s -c 2", "ab")
	expect(t, b, "t --share s -c 1 --ack release", "c")
	expect(t, b, "t --share s -c 1 --ack reject", "c")
	expect(t, b, "t --share s -c 2", "de")
}

func TestConsumeShareReleasesAFailedWrite(t *testing.T) {
	b := withQueue(t)
	for cause, want := range map[error]error{syscall.ENOSPC: syscall.ENOSPC, syscall.EPIPE: nil} {
		r, w := io.Pipe()
		r.CloseWithError(cause)
		if err := <-follow(t.Context(), b, w, "--share=s"); !errors.Is(err, want) {
			t.Errorf("%v: got %v, want %v", cause, err, want)
		}
	}
	expect(t, b, "t --share s -c 5", "abcde")
}

func TestConsumeShareInterruptAcknowledgesOnlyFinishedWrites(t *testing.T) {
	b := withQueue(t)
	r, w := io.Pipe()
	ctx, interrupt := context.WithCancel(t.Context())
	done := follow(ctx, b, w, "--share=s")
	await(t, r, 'e')
	b.Produce(&kgo.Record{Topic: "t", Value: []byte("blocked")})
	await(t, io.LimitReader(r, 1), 'b')
	interrupt()
	clitest.Check(t, <-done)
	expect(t, b, "t --share s -c 1", "blocked")
}

func TestConsumeNewShareGroupSaysThatItSkipsRecords(t *testing.T) {
	b := withQueue(t)
	const warning = "starts at its end"
	if _, stderr, err := b.Command(consume.Command).Run("t", "--share=s", "-c=1"); err != nil || strings.Contains(stderr, warning) {
		t.Errorf("the group of the queue: %v, %q", err, stderr)
	}
	r, w := io.Pipe()
	ctx, interrupt := context.WithTimeout(t.Context(), time.Minute)
	c := consume.Command(terminal.Streams{Out: io.Discard, Err: w})
	c.SetArgs([]string{"t", "--share=new", "-b", b.Addr()})
	go func() { w.CloseWithError(c.ExecuteContext(ctx)) }()
	line, _ := bufio.NewReader(r).ReadString('\n')
	interrupt()
	if _, err := io.Copy(io.Discard, r); err != nil || !strings.Contains(line, warning) {
		t.Errorf("a new group: %v, %q", err, line)
	}
}

func TestConsumeNewShareGroupSkipsNothingAfterSettingsWereLost(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := embedtest.StartBroker(t, "log.dirs="+dir)
	b.CreateTopic("t", 1)
	b.Produce(&kgo.Record{Topic: "t", Value: []byte("a")})
	clitest.Check(t, b.Shutdown(t.Context()))
	clitest.Check(t, os.Remove(filepath.Join(dir, "gregor-meta.db")))

	b = embedtest.StartBroker(t, "log.dirs="+dir)
	stdout, stderr, err := b.Command(consume.Command).Run("t", "--share", "new", "-c", "1")
	if stdout != "a\n" || stderr != "" || err != nil {
		t.Errorf("got %q, the warnings %q and the error %v", stdout, stderr, err)
	}
}

func TestConsumeShareGroupsAreOff(t *testing.T) {
	b := withLetters(t)
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "share.version", UpgradeType: 2}}
	_, err := req.RequestWith(t.Context(), b.Client())
	clitest.Check(t, err)
	b.Command(consume.Command).Fails("share.version is 0", "t", "--share", "s")
}

func TestConsumerProtocol(t *testing.T) {
	b := withLetters(t)
	expect(t, b, "t -g g --group-protocol consumer -c 2", "ab")
	listed, err := b.Admin.ListGroups(t.Context())
	if err != nil || !strings.EqualFold(listed["g"].GroupType, "consumer") {
		t.Errorf("groups: %+v, %v", listed, err)
	}
	b.Command(consume.Command).Fails("is a consumer group, not a share group", "t", "--share", "g")
	expect(t, b, "t -g g --to end", "cde")
}

func TestConsumeGroupFlagsThatDoNotFit(t *testing.T) {
	for args, want := range map[string]string{
		"--share=":                                "--share is empty",
		"--share s -g g":                          "omit --group",
		"--share s --from start":                  "gregor group reset",
		"--share s --to end":                      "omit --to",
		"--share s --read-uncommitted":            "share.isolation.level",
		"--share s --ack renew":                   "accept, release or reject",
		"--ack reject":                            "needs --share",
		"--group-protocol consumer":               "needs --group",
		"-g g --group-protocol new":               "classic or consumer",
		"-g g --group-protocol consumer --to end": "use --count",
	} {
		command := clitest.Command{T: t, Build: consume.Command, Flags: []string{"-b", clitest.Listen(t).Addr().String()}}
		command.Fails(want, append(strings.Fields(args), "t")...)
	}
}
