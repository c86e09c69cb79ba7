package access

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The credential of the example in RFC 7677, in Kafka's format.
func TestScramText(t *testing.T) {
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	if err != nil {
		t.Fatal(err)
	}
	salted, err := pbkdf2.Key(sha256.New, "pencil", salt, 4096, 32)
	if err != nil {
		t.Fatal(err)
	}
	m, _ := scramMechanismOf(1)
	const want = "salt=W22ZaJ0SNY7soEsUEjb6gQ==,stored_key=WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=," +
		"server_key=wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=,iterations=4096"
	got := m.encode(&kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Salt: salt, SaltedPassword: salted,
		Iterations: 4096})
	if got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if n, ok := scramIterations(want); !ok || n != 4096 {
		t.Errorf("%d iterations, %v", n, ok)
	}
}
