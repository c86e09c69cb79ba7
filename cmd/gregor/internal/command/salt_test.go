package command_test

import (
	"encoding/base64"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/user"
	"gregor/cmd/gregor/internal/term/terminal"
)

// saltOf begins a login, and returns the salt that the broker sends.
func saltOf(t *testing.T, addr, name string) string {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	clitest.Check(t, err)
	defer client.Close()
	seed := client.SeedBrokers()[0]
	_, err = (&kmsg.SASLHandshakeRequest{Mechanism: "SCRAM-SHA-512"}).RequestWith(t.Context(), seed)
	clitest.Check(t, err)
	first := &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=" + name + ",r=nonce")}
	challenge, err := first.RequestWith(t.Context(), seed)
	clitest.Check(t, err)
	_, rest, _ := strings.Cut(string(challenge.SASLAuthBytes), ",s=")
	encoded, _, _ := strings.Cut(rest, ",")
	salt, err := base64.StdEncoding.DecodeString(encoded)
	clitest.Check(t, err)
	return string(salt)
}

func TestSaltsAreText(t *testing.T) {
	b := embedtest.StartBroker(t, "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=SCRAM-SHA-512")
	password := clitest.WriteFile(t, "correct horse")
	users := func(streams terminal.Streams) *cobra.Command { return user.Command(streams, onlineOnly{}) }
	b.Command(users).Output("create", "by-command", "--password-file", password)
	b.Command(apply.Command).Output("-f", clitest.WriteFile(t, "users: [{name: by-apply, password-file: '"+password+"'}]"))
	const alter = "kafka-configs --bootstrap-server @ --alter --user by-tool --add-config "
	tools := kafkaTools{t, b.Addrs()[0]}
	tools.prints(alter+"SCRAM-SHA-512=[password=secret]", "...Completed")
	tools.fails(alter+"SCRAM-SHA-512=[iterations=999999999,password=secret]", "use 4096 to 16384")

	// 130 bits take up to 26 digits in base 36.
	text := regexp.MustCompile(`^[0-9a-z]{20,26}$`)
	for _, name := range []string{"by-command", "by-apply", "by-tool", "unknown"} {
		if salt := saltOf(t, b.Addrs()[1], name); !text.MatchString(salt) {
			t.Errorf("the salt of %s is %q", name, salt)
		}
	}
}
