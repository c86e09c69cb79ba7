package initiator

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"gregor/internal/login/kerberos/krb5conf"
)

// ErrNoKDC says that no KDC is known or has answered, so the credentials may well be right.
var ErrNoKDC = errors.New("no KDC has answered")

var errNoKDCInTime = fmt.Errorf("%w in time; check the kdc lines of krb5.conf", ErrNoKDC)

const (
	maxReplyBytes = 1 << 20
	nextKDCAfter  = 250 * time.Millisecond
)

// kdcs sends requests over TCP, which every KDC must offer (RFC 4120, 7.2.2).
type kdcs struct {
	conf      *krb5conf.Config
	dial      func(ctx context.Context, network, address string) (net.Conn, error)
	lookupSRV func(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
	preferred sync.Map // realm to the address that answered last
}

func newKDCs(conf *krb5conf.Config) *kdcs {
	return &kdcs{conf: conf, dial: new(net.Dialer).DialContext, lookupSRV: net.DefaultResolver.LookupSRV}
}

func (k *kdcs) addresses(ctx context.Context, realm string) []string {
	addresses := k.conf.KDCs(realm)
	if len(addresses) == 0 && k.conf.KDCsInDNS() {
		_, records, _ := k.lookupSRV(ctx, "kerberos", "tcp", realm+".") // any failure has the same fix
		for _, record := range records {
			addresses = append(addresses, net.JoinHostPort(record.Target, fmt.Sprint(record.Port)))
		}
	}
	if preferred, ok := k.preferred.Load(realm); ok {
		i := max(0, slices.Index(addresses, preferred.(string)))
		addresses = slices.Concat(addresses[i:], addresses[:i])
	}
	return addresses
}

// ask returns the first reply of a realm's KDCs, or a *refusal. A slow KDC is not given up when the next is asked.
func (k *kdcs) ask(ctx context.Context, realm string, request []byte) ([]byte, error) {
	addresses := k.addresses(ctx, realm)
	if len(addresses) == 0 {
		return nil, fmt.Errorf("%w: none is known for the realm %.200q; add kdc = HOST to it in [realms] of krb5.conf",
			ErrNoKDC, realm)
	}
	type result struct {
		address string
		reply   []byte
		err     error
	}
	results := make(chan result, len(addresses))
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var failures []string
	for next := 0; len(failures) < len(addresses); next++ {
		if next < len(addresses) {
			address := addresses[next]
			running.Go(func() {
				reply, err := k.roundTrip(ctx, address, request)
				results <- result{address, reply, err}
			})
		}
		select {
		case <-time.After(nextKDCAfter):
		case r := <-results:
			if refused, ok := errors.AsType[*refusal](r.err); r.err == nil ||
				ok && refused.ErrorCode != errorcode.KDC_ERR_SVC_UNAVAILABLE {
				k.preferred.Store(realm, r.address)
				return r.reply, r.err
			}
			if ctx.Err() != nil {
				r.err = errors.New("no reply in time")
			}
			// Not wrapped: a refused connection to a KDC must not look like one to the broker.
			failures = append(failures, fmt.Sprintf("%s: %v", r.address, r.err))
		}
	}
	return nil, fmt.Errorf("%w for the realm %.200q (%s); check that one runs and takes TCP, and the kdc lines of krb5.conf",
		ErrNoKDC, realm, strings.Join(failures[:min(len(failures), 3)], "; "))
}

func (k *kdcs) roundTrip(ctx context.Context, address string, request []byte) ([]byte, error) {
	conn, err := k.dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close() //nolint:errcheck // the reply decides
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size == 0 || size > maxReplyBytes {
		return nil, errors.New("the reply is not Kerberos, or larger than 1 MiB")
	}
	reply := make([]byte, size)
	if _, err := io.ReadFull(conn, reply); err != nil {
		return nil, err
	}
	return reply, refusalIn(reply)
}
