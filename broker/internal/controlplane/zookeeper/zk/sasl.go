package zk

import (
	"crypto/md5"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"golang.org/x/text/encoding/charmap"
)

// The library has no SASL. Kafka's clusters need it, because their nodes belong to a SASL user, whom no other scheme
// can stand in for. So the connection logs in by itself before it lets the library see that the session has begun.

// Login is a user for SASL DIGEST-MD5 (RFC 2831), as in the Client section of a JAAS file.
type Login struct{ User, Password string }

const (
	opSASL = 102
	// The realm and the service that every ZooKeeper has.
	saslRealm = "zk-sasl-md5"
	saslURI   = "zookeeper/" + saslRealm
	// maxGreetingFrame is above the limit of RFC 2831 for a challenge, and far above a session's first response.
	maxGreetingFrame = 4 << 10
)

var errLogin = errors.New("the SASL login at ZooKeeper failed")

// greet reads the first response of a connection and logs in, unless that response says that the session has expired.
// It returns the response with its length.
func (l *Login) greet(conn io.ReadWriter) ([]byte, error) {
	frame, err := readFrame(conn)
	if err != nil {
		return nil, err
	}
	first := kbin.Reader{Src: frame}
	if _, sessionTimeout := first.Int32(), first.Int32(); sessionTimeout > 0 {
		err = l.exchange(conn)
	}
	return kbin.AppendBytes(nil, frame), err
}

func (l *Login) exchange(conn io.ReadWriter) error {
	challenge, err := l.send(conn, "")
	if err != nil {
		return err
	}
	nonce := regexp.MustCompile(`(?:^|,)\s*nonce="([^"\\]+)"`).FindStringSubmatch(challenge)
	if nonce == nil {
		return fmt.Errorf("%w: it does not offer DIGEST-MD5; give ZooKeeper a Server section in its JAAS file, or "+
			"remove the Client section from this broker's", errLogin)
	}
	d := digest{*l, saslRealm, saslURI, nonce[1], rand.Text()}
	proof, err := l.send(conn, d.response())
	if err == nil && proof != "rspauth="+d.value("") {
		return fmt.Errorf("%w: it does not prove that it knows the password of %q; check zookeeper.connect, and the "+
			"Client section of the JAAS file", errLogin, l.User)
	}
	return err
}

// send sends one token and returns the server's.
func (l *Login) send(conn io.ReadWriter, token string) (string, error) {
	const xid = 0 // the library begins with 1
	request := kbin.AppendBytes(kbin.AppendInt32(kbin.AppendInt32(nil, xid), opSASL), []byte(token))
	if _, err := conn.Write(kbin.AppendBytes(nil, request)); err != nil {
		return "", err
	}
	frame, err := readFrame(conn)
	if err != nil {
		return "", err
	}
	response := kbin.Reader{Src: frame}
	if _, _, code := response.Int32(), response.Int64(), response.Int32(); code != 0 {
		return "", fmt.Errorf("%w with error %d; the Server section of its JAAS file must have user_%s with the "+
			"password of this broker's Client section", errLogin, code, l.User)
	}
	return string(response.NullableBytes()), nil
}

func readFrame(r io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxGreetingFrame {
		return nil, fmt.Errorf("it announces a response of %d bytes: is it ZooKeeper, and does it expect TLS?", size)
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(r, frame)
	return frame, err
}

// digest is the input of one DIGEST-MD5 exchange.
type digest struct {
	Login
	realm, uri, nonce, clientNonce string
}

func (d digest) response() string {
	user := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(d.User)
	return fmt.Sprintf(`charset=utf-8,username="%s",realm="%s",nonce="%s",nc=00000001,cnonce="%s",digest-uri="%s",`+
		`response=%s,qop=auth`, user, d.realm, d.nonce, d.clientNonce, d.uri, d.value("AUTHENTICATE"))
}

// value is the client's proof for the method AUTHENTICATE, and the server's for the empty one.
func (d digest) value(method string) string {
	secret := md5.Sum([]byte(latin1(d.User) + ":" + d.realm + ":" + latin1(d.Password)))
	a1 := md5.Sum(fmt.Appendf(nil, "%s:%s:%s", secret, d.nonce, d.clientNonce))
	a2 := md5.Sum([]byte(method + ":" + d.uri))
	return fmt.Sprintf("%x", md5.Sum(fmt.Appendf(nil, "%x:%s:00000001:%s:auth:%x", a1, d.nonce, d.clientNonce, a2)))
}

// latin1 converts text that fits into ISO 8859-1, as the RFC requires.
func latin1(text string) string {
	if converted, err := charmap.ISO8859_1.NewEncoder().String(text); err == nil {
		return converted
	}
	return text
}
