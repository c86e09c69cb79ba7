package zk

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/internal/login/lockout"
)

func TestDigestOfTheExampleInRFC2831(t *testing.T) {
	const host = "elwood.innosoft.com"
	d := digest{Login{"chris", "secret"}, host, "imap/" + host, "OA6MG9tEQGm2hh", "OA6MHXh6VqTrRk"}
	if got := d.response(); !strings.Contains(got, "response=d388dad90d4bbd760a152321f2143af7,") {
		t.Errorf("the client sends %s", got)
	}
	if got := d.value(""); got != "ea40f60335c427b5527b84dbabcdfffd" {
		t.Errorf("the server must send %s", got)
	}
}

func firstResponse(sessionTimeout int32) []byte {
	return kbin.AppendBytes(nil, kbin.AppendInt32(make([]byte, 4), sessionTimeout))
}

func saslResponse(code int32, token string) []byte {
	return kbin.AppendBytes(nil, kbin.AppendBytes(kbin.AppendInt32(make([]byte, 12), code), []byte(token)))
}

// greetScripted logs in at a server that sends the given responses whatever it is asked.
func greetScripted(responses ...[]byte) ([]byte, error) {
	return (&Login{"kafka", "SECRET"}).greet(struct {
		io.Reader
		io.Writer
	}{bytes.NewReader(bytes.Join(responses, nil)), io.Discard})
}

func TestFailedLogins(t *testing.T) {
	challenge := saslResponse(0, `realm="zk-sasl-md5",nonce="abc",charset=utf-8,algorithm=md5-sess`)
	for want, responses := range map[string][]byte{
		"does not offer": saslResponse(0, ""),
		"user_kafka":     bytes.Join([][]byte{challenge, saslResponse(-115, "")}, nil),
		"does not prove": bytes.Join([][]byte{challenge, saslResponse(0, "rspauth=00")}, nil),
	} {
		_, err := greetScripted(firstResponse(6000), responses)
		if !errors.Is(err, errLogin) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestOnlyRefusedLoginIsPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDialer(time.Minute, 2, nil, nil)
		defer d.close()
		d.login = &Login{"kafka", "old"}
		connect := func(server string, responses ...[]byte) {
			near, far := net.Pipe()
			defer far.Close()
			go io.Copy(io.Discard, far)
			go far.Write(bytes.Join(responses, nil))
			_ = near.SetDeadline(time.Now().Add(time.Second))
			if _, err := (&conn{Conn: near, dialer: d, server: server}).Read(make([]byte, 1)); err == nil {
				t.Fatal("the login has succeeded")
			}
		}
		isPaused := func(server string) bool {
			_, err := d.dial("tcp", server, time.Second) // without a port, it connects to nothing
			return errors.Is(err, lockout.ErrPaused)
		}
		connect("silent", firstResponse(6000))
		connect("refusing", firstResponse(6000), saslResponse(-115, ""))
		if !isPaused("refusing") || isPaused("silent") {
			t.Error("want a pause only at the server that has refused")
		}
		<-time.After(5 * time.Second)
		if isPaused("refusing") {
			t.Error("the pause has not ended")
		}
	})
}

func TestExpiredSessionReachesTheLibraryWithoutLogin(t *testing.T) {
	if got, err := greetScripted(firstResponse(0)); err != nil || !bytes.Equal(got, firstResponse(0)) {
		t.Errorf("got %x, %v", got, err)
	}
}

func FuzzLogin(f *testing.F) {
	f.Add(append(saslResponse(0, `nonce="abc"`), saslResponse(0, "rspauth=00")...))
	f.Fuzz(func(t *testing.T, responses []byte) {
		if _, err := greetScripted(firstResponse(6000), responses); err == nil {
			t.Error("a server without the password is accepted")
		}
	})
}
