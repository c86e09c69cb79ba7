package hostile

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// localKey returns a private key and its certificate in PEM.
func localKey(t *testing.T) []byte {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{{127, 0, 0, 1}}}
	certificate, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(certErr, err); err != nil {
		t.Fatal(err)
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})...)
}

// packedBatch returns a batch of one record with size bytes. For zstd it has the window of level 19.
func packedBatch(t *testing.T, codec kgo.CompressionCodec, size int) []byte {
	compressor, err := kgo.DefaultCompressor(codec)
	if err != nil {
		t.Fatal(err)
	}
	return batch{change: func(b *kmsg.RecordBatch) {
		record := kmsg.Record{Value: bytes.Repeat([]byte("x"), size)}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		b.Records, b.FirstTimestamp = record.AppendTo(nil), time.Now().UnixMilli()
		if b.MaxTimestamp = b.FirstTimestamp; compressor == nil {
			return
		}
		var used kgo.CompressionCodecType
		b.Records, used = compressor.Compress(new(bytes.Buffer), b.Records)
		if b.Attributes = int16(used); used == kgo.CodecZstd {
			const windowPos, window8MiB = 5, 13 << 3
			b.Records[windowPos] = window8MiB
		}
	}}.bytes()
}

// connector opens a connection that ends with ctx.
type connector func(ctx context.Context) (net.Conn, error)

func dialer(addr string, secure bool) connector {
	return func(ctx context.Context) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { c.Close() })
		if secure {
			return tls.Client(c, &tls.Config{InsecureSkipVerify: true}), nil // the test has just made the certificate
		}
		return c, nil
	}
}

// repeat sends one request again and again. Check is given the start of each response, and its size.
func repeat(connect connector, req kmsg.Request, check func([]byte, int64) error) func(context.Context, func()) error {
	encoded := frame(1, req)
	return func(ctx context.Context, served func()) error {
		c, err := connect(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		for {
			var size int32
			if _, err := c.Write(encoded); err != nil {
				return err
			}
			if err := binary.Read(c, binary.BigEndian, &size); err != nil {
				return err
			}
			start := make([]byte, min(size, 1024))
			if _, err = io.ReadFull(c, start); err == nil {
				_, err = io.CopyN(io.Discard, c, int64(int(size)-len(start)))
			}
			if err == nil && check != nil {
				err = check(start, int64(size))
			}
			if err != nil {
				return err
			}
			served()
		}
	}
}

func written(response []byte, _ int64) error {
	const headerSize = 5
	r := kmsg.ProduceResponse{Version: 9}
	if err := r.ReadFrom(response[headerSize:]); err != nil {
		return err
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

func fetched(_ []byte, size int64) error {
	if size < 900<<10 {
		return fmt.Errorf("a response of %d bytes has no whole record", size)
	}
	return nil
}

// stall sends a request and stops reading when the response begins.
func stall(connect connector, req kmsg.Request) func(context.Context, func()) error {
	return func(ctx context.Context, served func()) error {
		c, err := connect(ctx)
		if err != nil {
			return err
		}
		if _, err = c.Write(frame(1, req)); err == nil {
			_, err = c.Read(make([]byte, 1))
		}
		if err == nil {
			served()
			<-ctx.Done()
		}
		return err
	}
}

// request sends a POST, or a GET if there is no body.
func request(url string, body []byte) func(context.Context, func()) error {
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	return func(ctx context.Context, served func()) error {
		req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			text, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
			return fmt.Errorf("%s: %s", resp.Status, text)
		}
		served()
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
}
