package bucket

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"hash"
	"hash/crc32"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/time/rate"

	"gregor/broker/internal/tiered/objectstore"
)

const (
	crcHeader, algorithmHeader = "X-Amz-Checksum-Crc32c", "X-Amz-Checksum-Algorithm"

	trialTime, trialInterval = 3 * time.Second, time.Hour
)

var (
	errMismatch    = errors.New("the server has received bytes that do not match their checksum")
	errUnconfirmed = errors.New("the server has not confirmed the CRC-32C of an upload")
)

// algorithm is the checksum by which the server verifies an upload.
type algorithm int8

const (
	withMD5      algorithm = iota // part of every version of the S3 API
	withCRC                       // takes a tenth of the CPU, but many servers ignore it
	withWrongCRC                  // finds those servers
)

func (a algorithm) newHash() hash.Hash {
	switch a {
	case withCRC:
		return crc32.New(crc32.MakeTable(crc32.Castagnoli))
	case withWrongCRC:
		return crc32.NewIEEE()
	}
	return md5.New()
}

// checksum has one of its fields set, in base64.
type checksum struct{ md5, crc string }

func (a algorithm) encode(h hash.Hash) checksum {
	sum := base64.StdEncoding.EncodeToString(h.Sum(nil))
	if a == withMD5 {
		return checksum{md5: sum}
	}
	return checksum{crc: sum}
}

func md5Of(data []byte) checksum {
	h := md5.New()
	h.Write(data)
	return withMD5.encode(h)
}

// crcSupport is what is known of a server.
type crcSupport struct {
	proven atomic.Bool
	trials *rate.Limiter
}

func newCRCSupport() *crcSupport {
	return &crcSupport{trials: rate.NewLimiter(rate.Every(trialInterval), 1)}
}

// chooseAlgorithm keeps MD5 without TLS. There, only the signed checksum protects the body, and anybody can make other
// bytes fit a CRC.
func (s *s3) chooseAlgorithm(ctx context.Context, size int64) algorithm {
	if size < minPooledBytes || s.client.EndpointURL().Scheme != "https" {
		return withMD5
	}
	if !s.crc.proven.Load() && s.crc.trials.Allow() {
		s.crc.proven.Store(s.verifiesCRC(ctx))
	}
	if s.crc.proven.Load() {
		return withCRC
	}
	return withMD5
}

// verifiesCRC reports whether the server rejects a wrong CRC and accepts a right one, in both kinds of upload.
func (s *s3) verifiesCRC(ctx context.Context) bool {
	const content = "gregor"
	key := objectstore.ProbeKey("crc32c-" + rand.Text())
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
		defer cancel()
		_ = s.Delete(ctx, key) // a probe that stays does no harm
	}()
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	trial := func(a algorithm) upload { return upload{key, strings.NewReader(content), int64(len(content)), a} }
	return errors.Is(s.putSingle(ctx, trial(withWrongCRC)), errMismatch) &&
		errors.Is(s.putParts(ctx, trial(withWrongCRC)), errMismatch) &&
		s.putSingle(ctx, trial(withCRC)) == nil &&
		s.putParts(ctx, trial(withCRC)) == nil
}

// confirm checks a response, since the server may have been replaced after its trial.
func (c *crcSupport) confirm(sent checksum, echoed string, err error) error {
	if sent.crc == "" {
		return err
	}
	if err == nil && echoed != sent.crc {
		c.proven.Store(false)
		return errUnconfirmed
	}
	c.noteRefusal(err)
	return err
}

// noteRefusal returns to MD5 if a server may not have understood a request.
func (c *crcSupport) noteRefusal(err error) {
	status := minio.ToErrorResponse(err).StatusCode
	if status == http.StatusBadRequest || status == http.StatusNotImplemented {
		c.proven.Store(false)
	}
}
